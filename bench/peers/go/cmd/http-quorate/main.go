// Command http-quorate is one `quorate serve` in a process of its own, and beside it, here, the clients
// that write to it through Go's own HTTP client. It is to Quorate what whole-etcd is to etcd.
//
//	http-quorate NODE.JS bin/quorate.js node --id 1 …
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"quorate.test/peers/internal/peer"
	"quorate.test/peers/internal/server"
)

const (
	timeout = time.Minute
	// Every client keeps a connection alive, since HTTP/1.1 has one request at a time on each.
	connectionsMax = 1024
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: http-quorate NODE.JS bin/quorate.js node …")
		os.Exit(2)
	}
	program, script := os.Args[1], os.Args[2]
	os.Args = slices.Delete(os.Args, 1, 3)
	peer.Main(func(config peer.Config) (peer.Node, error) { return start(program, script, config) })
}

type node struct {
	url    string
	server *exec.Cmd
	client *http.Client
}

func start(program, script string, config peer.Config) (peer.Node, error) {
	address, err := server.FreeAddress()
	if err != nil {
		return nil, err
	}
	var members []string
	for id, address := range config.Cluster {
		members = append(members, fmt.Sprintf("%d=%s", id, address))
	}
	slices.Sort(members)
	process, err := server.Start(program, script, "serve",
		"--id", fmt.Sprint(config.ID),
		"--cluster", strings.Join(members, ","),
		"--http", address,
		"--data-dir", config.Dir,
		"--tick-ms", fmt.Sprint(config.Heartbeat().Milliseconds()),
		"--log-level", "warn",
		// All clients have one address, so its limits are raised. They are still checked.
		"--http-rate", "1000000",
		"--http-connections-per-client", fmt.Sprint(connectionsMax),
	)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{MaxIdleConnsPerHost: connectionsMax, DisableCompression: true}
	return &node{url: "http://" + address, server: process, client: &http.Client{Transport: transport}}, nil
}

// Clients gives every client a key of its own; what it proposes is the value.
func (node *node) Clients(count int) ([]func([]byte) error, error) {
	clients := make([]func([]byte) error, count)
	for offset := range clients {
		path := fmt.Sprintf("/v1/kv/%08d", offset)
		clients[offset] = func(command []byte) error {
			var written struct{ Index uint64 }
			return node.call(http.MethodPut, path, command, timeout, &written)
		}
	}
	return clients, nil
}

// call makes one request, and decodes its answer, as etcd's client does.
func (node *node) call(method, path string, body []byte, limit time.Duration, answer any) error {
	deadline, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	request, err := http.NewRequestWithContext(deadline, method, node.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := node.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return json.Unmarshal(text, answer)
}

func (node *node) Status() (peer.Status, error) {
	var status peer.Status
	if node.call(http.MethodGet, "/v1/status", nil, time.Second, &status) != nil {
		return peer.Status{Role: "starting"}, nil
	}
	return status, nil
}

func (node *node) Close() error {
	node.client.CloseIdleConnections()
	return server.Stop(node.server)
}
