// The node program for the hashicorp_raft target: an unmodified github.com/hashicorp/raft, with
// a transport and stores that modelfuzz controls.
package main

import (
	"github.com/hashicorp/raft"
	"modelfuzz"
)

func init() {
	modelfuzz.Register(start)
	modelfuzz.Declare(`
		operation write value=fresh
		operation read
		disks slow`)

	// raft's codec is slow the first time. Every start of a node begins after the init
	// functions.
	raft.DecodeConfiguration(raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{}}}))
}

func main() {}
