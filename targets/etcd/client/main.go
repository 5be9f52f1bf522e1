// The program is a client of etcd's HTTP gateway. It runs inside the simulation.
//
// It listens on the port in its argument. There, modelfuzz sends lines "CALL PORT REQUEST", and the
// program answers "CALL REPLY" in any order. These are the requests:
//
//	set KEY VALUE   writes a value
//	get KEY         reads a value; the read is linearizable
//	stale KEY       reads a value; the read is only serializable
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
)

// request is the body of a request to the gateway. JSON has the bytes in Base64, as etcd expects.
type request struct {
	Key          []byte `json:"key"`
	Value        []byte `json:"value,omitempty"`
	Serializable bool   `json:"serializable,omitempty"`
}

// response is the body of a response of the gateway.
type response struct {
	Kvs   []struct{ Value []byte }
	Error string
}

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:"+os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	modelfuzz, err := listener.Accept()
	if err != nil {
		log.Fatal(err)
	}

	for lines := bufio.NewScanner(modelfuzz); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() {
			reply, err := handle(words[1], words[2], words[3:])
			if err != nil {
				reply = "error: " + err.Error()
			}
			fmt.Fprintln(modelfuzz, words[0], reply)
		}()
	}
}

// handle sends a request to the member with the port, and returns the reply for modelfuzz.
func handle(port, operation string, arguments []string) (string, error) {
	key := []byte(arguments[0])

	switch operation {
	case "set":
		_, err := post(port, "put", request{Key: key, Value: []byte(arguments[1])})
		return "ok", err

	case "get", "stale":
		found, err := post(port, "range", request{Key: key, Serializable: operation == "stale"})
		if len(found.Kvs) == 0 {
			return "0", err
		}
		return string(found.Kvs[0].Value), err
	}
	return "", fmt.Errorf("unknown request '%s': expected set, get or stale", operation)
}

// post calls a method of the gateway.
func post(port, method string, body request) (response, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return response{}, err
	}

	url := fmt.Sprintf("http://127.0.0.1:%s/v3/kv/%s", port, method)
	answer, err := http.Post(url, "application/json", bytes.NewReader(text))
	if err != nil {
		return response{}, err
	}
	defer answer.Body.Close()

	var result response
	if err := json.NewDecoder(answer.Body).Decode(&result); err != nil {
		return response{}, err
	}
	if answer.StatusCode != http.StatusOK {
		return response{}, errors.New(answer.Status + ": " + result.Error)
	}
	return result, nil
}
