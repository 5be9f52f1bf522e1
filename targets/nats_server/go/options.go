package main

import (
	"fmt"
	"net/url"

	"github.com/nats-io/nats-server/v2/server"
	"modelfuzz"
)

// clusterPort is the port for connections between the servers.
const clusterPort = 6222

func optionsOf(c modelfuzz.Cluster) *server.Options {
	host := fmt.Sprintf("10.0.0.%d", c.ID+1)
	// Two servers that connect to each other at the same time close both connections, so each
	// connects to the next one.
	next := &url.URL{Scheme: "nats-route", Host: c.Address((c.ID+1)%c.Nodes, clusterPort)}

	return &server.Options{
		ServerName: fmt.Sprintf("n%d", c.ID+1),
		Host:       host,
		NoSigs:     true,
		Cluster: server.ClusterOpts{Name: "cluster", Host: host, Port: clusterPort,
			PoolSize: -1},
		Routes:     []*url.URL{next},
		JetStream:  true,
		StoreDir:   "/",
		SyncAlways: c.Options["sync"] == "always",
		// The server does not ask the system how much there is.
		JetStreamMaxMemory: 64 << 20,
		JetStreamMaxStore:  64 << 20,
	}
}

// logger reports the log of the server as events.
type logger struct{ node *node }

func (l logger) report(level, format string, values []any) {
	modelfuzz.Event("Log", "i", modelfuzz.ID(l.node.id), "level", level,
		"text", fmt.Sprintf(format, values...))
}

func (l logger) Noticef(format string, v ...any) { l.report("info", format, v) }
func (l logger) Warnf(format string, v ...any)   { l.report("warning", format, v) }
func (l logger) Fatalf(format string, v ...any)  { l.report("fatal", format, v) }
func (l logger) Errorf(format string, v ...any)  { l.report("error", format, v) }
func (l logger) Debugf(format string, v ...any)  { l.report("debug", format, v) }
func (l logger) Tracef(format string, v ...any)  { l.report("trace", format, v) }
