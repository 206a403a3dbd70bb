// Command whole-dragonboat is one node of dragonboat, measured as a whole system. It has one shard, or as
// many as --groups says. With --pebble before all other arguments, the shards share the library's default
// store; otherwise each has a log of Tan.
package main

import (
	"context"
	"io"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"

	"quorate.test/peers/internal/peer"
)

const (
	shardID = 1
	timeout = time.Minute
)

func main() {
	isPebble := len(os.Args) > 1 && os.Args[1] == "--pebble"
	if isPebble {
		os.Args = slices.Delete(os.Args, 1, 2)
	}
	peer.Main(func(options peer.Config) (peer.Node, error) { return start(options, isPebble) })
}

type node struct {
	id   uint64
	host *dragonboat.NodeHost
	// groups is the number of shards, whose ids count from 1.
	groups uint64
	// applied is the index of the last command. The library tells no commit index.
	applied *atomic.Uint64
}

func start(options peer.Config, isPebble bool) (peer.Node, error) {
	for _, name := range []string{"dragonboat", "raft", "rsm", "transport", "grpc", "logdb", "tan"} {
		logger.GetLogger(name).SetLevel(logger.WARNING)
	}
	hostConfig := config.NodeHostConfig{
		NodeHostDir:    options.Dir,
		RTTMillisecond: uint64(options.Heartbeat().Milliseconds()),
		RaftAddress:    options.Address(),
	}
	if !isPebble {
		hostConfig.Expert.LogDBFactory = tan.Factory
	}
	host, err := dragonboat.NewNodeHost(hostConfig)
	if err != nil {
		return nil, err
	}
	applied := &atomic.Uint64{}
	create := func(uint64, uint64) statemachine.IConcurrentStateMachine {
		return &counter{applied: applied}
	}
	shardConfig := config.Config{
		ReplicaID:    options.ID,
		CheckQuorum:  true,
		PreVote:      true,
		ElectionRTT:  10,
		HeartbeatRTT: 1,
		// No snapshot is ever due: the product's counter takes none either.
		SnapshotEntries: 0,
	}
	self := &node{id: options.ID, host: host, groups: uint64(options.Groups), applied: applied}
	shards := make([]uint64, options.Groups)
	for offset := range shards {
		shards[offset] = uint64(offset + 1)
	}
	return self, eachShard(shards, func(shard uint64) error {
		own := shardConfig
		own.ShardID = shard
		return host.StartConcurrentReplica(options.Cluster, false, create, own)
	})
}

func (node *node) Clients(count int) ([]func([]byte) error, error) {
	shards := []uint64{shardID}
	if node.groups > 1 {
		shards = node.Led()
	}
	var clients []func([]byte) error
	for _, shard := range shards {
		session := node.host.GetNoOPSession(shard)
		clients = append(clients, peer.Repeat(count, func(command []byte) error {
			deadline, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			_, err := node.host.SyncPropose(deadline, session, command)
			return err
		})...)
	}
	return clients, nil
}

func (node *node) Status() (peer.Status, error) {
	leader, _, isKnown, err := node.host.GetLeaderID(shardID)
	if err != nil || !isKnown {
		return peer.Status{Role: "follower"}, err
	}
	role := "follower"
	if leader == node.id {
		role = "leader"
	}
	index := max(1, node.applied.Load())
	return peer.Status{Role: role, Leader: leader, AppliedIndex: index, CommitIndex: index}, nil
}

func (node *node) Close() error {
	node.host.Close()
	return nil
}

// counter is the state machine: it counts commands.
type counter struct {
	count   uint64
	applied *atomic.Uint64
}

func (counter *counter) Update(entries []statemachine.Entry) ([]statemachine.Entry, error) {
	counter.count += uint64(len(entries))
	for offset := range entries {
		entries[offset].Result = statemachine.Result{Value: counter.count}
	}
	counter.applied.Store(entries[len(entries)-1].Index)
	return entries, nil
}

func (counter *counter) Lookup(any) (any, error)       { return counter.count, nil }
func (counter *counter) PrepareSnapshot() (any, error) { return nil, nil }
func (counter *counter) Close() error                  { return nil }

func (counter *counter) SaveSnapshot(
	any, io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{},
) error {
	return nil
}

func (counter *counter) RecoverFromSnapshot(
	io.Reader, []statemachine.SnapshotFile, <-chan struct{},
) error {
	return nil
}
