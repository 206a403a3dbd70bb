// Command mixed-etcd runs nodes of etcd's raft library for a group that they share with nodes of
// Quorate. It has no clock, no disk, no network and, given a seed, no chance: one JSON object per line
// comes in, and one answer per line goes out, with the shapes of conformance/src/mixed/etcd-members.ts.
package main

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log"
	mathrand "math/rand"
	"os"
)

// request asks one node for one thing.
type request struct {
	Kind string `json:"kind"`
	Node uint64 `json:"node"`
	Seed int64  `json:"seed"`
	// Bytes are a message, a command or the data of a change.
	Bytes []byte `json:"bytes"`
	// Type is the entry type of a change.
	Type int32 `json:"type"`
	// Voters are the first members; a node that joins has none. Bootstrap says that they begin as the
	// first entries of the log, not in a snapshot.
	Voters    []uint64 `json:"voters"`
	Bootstrap bool     `json:"bootstrap"`
	// To is who is to lead.
	To uint64 `json:"to"`
}

func main() {
	nodes := map[uint64]*node{}
	answers := json.NewEncoder(os.Stdout)
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<26)
	for lines.Scan() {
		var asked request
		if err := json.Unmarshal(lines.Bytes(), &asked); err != nil {
			log.Fatal(err)
		}
		if err := answers.Encode(serve(nodes, asked)); err != nil {
			log.Fatal(err)
		}
	}
}

// serve does what is asked. The library panics where it finds that a promise was broken.
func serve(nodes map[uint64]*node, asked request) (result answer) {
	var said bytes.Buffer
	defer func() {
		if reason := recover(); reason != nil {
			result = answer{Panic: fmt.Sprintf("%v\n%s", reason, said.String())}
		}
	}()
	if asked.Kind == "seed" {
		// The library draws its election timeouts from this reader.
		rand.Reader = mathrand.New(mathrand.NewSource(asked.Seed))
		clear(nodes)
		return answer{}
	}
	if asked.Kind == "start" {
		nodes[asked.Node] = newNode(asked.Node, asked.Voters, asked.Bootstrap)
	}
	n := nodes[asked.Node]
	n.listen(&said)
	err := n.serve(asked)
	result = n.settle()
	if err != nil {
		result.Error = err.Error()
	}
	return result
}
