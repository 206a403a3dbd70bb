package main

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// attemptTimeout is short, since what is sent to a leader that is gone is never answered.
	attemptTimeout = 300 * time.Millisecond
	attemptPause   = 50 * time.Millisecond
)

// eachShard does work for all shards at once.
func eachShard(shards []uint64, work func(shard uint64) error) error {
	failures := make([]error, len(shards))
	var group sync.WaitGroup
	for offset, shard := range shards {
		group.Go(func() { failures[offset] = work(shard) })
	}
	group.Wait()
	return errors.Join(failures...)
}

func (node *node) Led() []uint64 {
	shards := []uint64{}
	for shard := uint64(1); shard <= node.groups; shard++ {
		if leader, _, isKnown, _ := node.host.GetLeaderID(shard); isKnown && leader == node.id {
			shards = append(shards, shard)
		}
	}
	return shards
}

func (node *node) Serve(shards []uint64, isWrite bool) error {
	end := time.Now().Add(timeout)
	return eachShard(shards, func(shard uint64) error {
		for {
			err := node.attempt(shard, isWrite)
			if err == nil || time.Now().After(end) {
				return err
			}
			time.Sleep(attemptPause)
		}
	})
}

func (node *node) attempt(shard uint64, isWrite bool) (err error) {
	deadline, cancel := context.WithTimeout(context.Background(), attemptTimeout)
	defer cancel()
	if isWrite {
		_, err = node.host.SyncPropose(deadline, node.host.GetNoOPSession(shard), []byte{1})
	} else {
		_, err = node.host.SyncRead(deadline, shard, nil)
	}
	return err
}
