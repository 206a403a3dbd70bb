// Command etcd-load is a client of etcd's API that works as hard as it can, and prints what it achieved as a
// line of JSON. It talks to the leader among the endpoints, except that it watches a follower.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	clientsPerConnection = 16
	keysPerFill          = 100
)

var (
	endpoints = flag.String("endpoints", "", "the members, separated by commas")
	work      = flag.String("work", "put", "put, range, txn, watch, or fill")
	clients   = flag.Int("clients", 1, "how many calls are under way at a time")
	size      = flag.Int("bytes", 256, "the size of a value")
	duration  = flag.Duration("for", time.Second, "when to stop")
	keys      = flag.Int64("keys", math.MaxInt64, "for fill: after how many keys to stop")
)

// A step makes one call, or what counts as one.
type step func() error

var errDone = errors.New("done")

func main() {
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), *duration+time.Minute)
	defer cancel()
	leader, follower := roles(ctx, strings.Split(*endpoints, ","))
	var client *clientv3.Client
	var filled atomic.Int64
	steps := make([]step, *clients)
	for at := range steps {
		if at%clientsPerConnection == 0 {
			client = connect(leader)
		}
		steps[at] = stepOf(ctx, client, follower, fmt.Sprintf("load/%04d", at), &filled)
	}
	began := time.Now()
	times := repeat(steps, began.Add(*duration))
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"count":    len(times),
		"seconds":  time.Since(began).Seconds(),
		"medianMs": times[len(times)/2].Seconds() * 1000,
	}))
}

// roles waits for a leader, and returns its endpoint and that of another member, if there is one.
func roles(ctx context.Context, all []string) (leader, follower string) {
	client := connect(all...)
	defer client.Close()
	for ; ; time.Sleep(50 * time.Millisecond) {
		check(ctx.Err())
		for at, endpoint := range all {
			status, err := client.Status(ctx, endpoint)
			if err == nil && status.Leader == status.Header.MemberId {
				return endpoint, all[(at+1)%len(all)]
			}
		}
	}
}

func stepOf(ctx context.Context, client *clientv3.Client, follower, key string, filled *atomic.Int64) step {
	value := strings.Repeat("v", *size)
	first, err := client.Put(ctx, key, value)
	check(err)
	revision := first.Header.Revision
	put := func() error {
		_, err := client.Put(ctx, key, value)
		return err
	}
	switch *work {
	case "put":
		return put
	case "range":
		return func() error {
			_, err := client.Get(ctx, key)
			return err
		}
	case "txn":
		// As Kubernetes updates an object.
		return func() error {
			isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", revision)
			done, err := client.Txn(ctx).If(isUnchanged).Then(clientv3.OpPut(key, value)).Else(clientv3.OpGet(key)).Commit()
			if err != nil || !done.Succeeded {
				return errors.Join(errors.New("a transaction failed"), err)
			}
			revision = done.Header.Revision
			return nil
		}
	case "watch":
		// From the start of a put until a follower has reported it.
		events := connect(follower).Watch(ctx, key, clientv3.WithRev(revision))
		<-events
		return func() error {
			if err := put(); err != nil {
				return err
			}
			if answer := <-events; len(answer.Events) != 1 {
				return errors.Join(errors.New("the watch missed a put"), answer.Err())
			}
			return nil
		}
	case "fill":
		return func() error {
			from := filled.Add(keysPerFill) - keysPerFill
			if from >= *keys {
				return errDone
			}
			puts := make([]clientv3.Op, keysPerFill)
			for at := range puts {
				puts[at] = clientv3.OpPut(fmt.Sprintf("fill/%011d", from+int64(at)), value)
			}
			_, err := client.Txn(ctx).Then(puts...).Commit()
			return err
		}
	}
	log.Fatalf("there is no work called %s", *work)
	return nil
}

// repeat takes all steps again and again, side by side, and returns how long each took, shortest first.
func repeat(steps []step, end time.Time) []time.Duration {
	times := make([][]time.Duration, len(steps))
	var group sync.WaitGroup
	for at, take := range steps {
		group.Go(func() {
			for began := time.Now(); began.Before(end); began = time.Now() {
				err := take()
				if errors.Is(err, errDone) {
					return
				}
				check(err)
				times[at] = append(times[at], time.Since(began))
			}
		})
	}
	group.Wait()
	return slices.Sorted(slices.Values(slices.Concat(times...)))
}

func connect(to ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: to, Logger: zap.NewNop()})
	check(err)
	return client
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
