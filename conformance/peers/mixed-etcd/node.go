package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// answer is what a node did because of a request.
type answer struct {
	Messages [][]byte `json:"messages"`
	Applied  []entry  `json:"applied"`
	Reads    []read   `json:"reads"`
	// Digest is that of all commands up to Status.Applied.
	Digest []byte `json:"digest"`
	Status status `json:"status"`
	// Error is why the library refused; Panic is why it gave up.
	Error string `json:"error"`
	Panic string `json:"panic"`
}

type entry struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Digest and Configuration are as of this entry.
	Digest        []byte `json:"digest"`
	Configuration []byte `json:"configuration"`
}

type read struct {
	Index   uint64 `json:"index"`
	Context []byte `json:"context"`
}

type status struct {
	Term    uint64 `json:"term"`
	Leader  uint64 `json:"leader"`
	Role    string `json:"role"`
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
}

// node is one member, with memory for a disk. Its state is a digest of all commands.
type node struct {
	*raft.RawNode
	id      uint64
	storage *disk
	logger  *raft.DefaultLogger
}

// disk also holds the state and the configuration, and makes a snapshot of them whenever one is needed.
type disk struct {
	*raft.MemoryStorage
	applied uint64
	digest  []byte
	members *pb.ConfState
}

func (d *disk) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hardState, _, err := d.MemoryStorage.InitialState()
	return hardState, d.members, err
}

func (d *disk) Snapshot() (*pb.Snapshot, error) {
	_, err := d.CreateSnapshot(d.applied, d.members, d.digest)
	if err != nil && !errors.Is(err, raft.ErrSnapOutOfDate) {
		return nil, err
	}
	return d.MemoryStorage.Snapshot()
}

// newNode makes a founder, or, without voters, a node that joins.
func newNode(id uint64, voters []uint64, bootstrap bool) *node {
	n := &node{id: id, storage: &disk{MemoryStorage: raft.NewMemoryStorage(), members: &pb.ConfState{}}}
	n.logger = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
	if len(voters) > 0 && !bootstrap {
		n.storage.members.Voters = voters
		n.storage.applied = 1
		must(n.storage.ApplySnapshot(&pb.Snapshot{Metadata: &pb.SnapshotMetadata{
			ConfState: n.storage.members,
			Index:     proto.Uint64(1),
			Term:      proto.Uint64(1),
		}}))
	}
	n.restart()
	if bootstrap {
		peers := make([]raft.Peer, len(voters))
		for i, voter := range voters {
			peers[i].ID = voter
		}
		must(n.Bootstrap(peers))
	}
	return n
}

// restart begins anew with what the disk holds.
func (n *node) restart() {
	raw, err := raft.NewRawNode(&raft.Config{
		ID:                        n.id,
		ElectionTick:              10,
		HeartbeatTick:             1,
		Storage:                   n.storage,
		Applied:                   n.storage.applied,
		MaxSizePerMsg:             1 << 10,
		MaxUncommittedEntriesSize: 1 << 20,
		MaxInflightMsgs:           4,
		CheckQuorum:               true,
		PreVote:                   true,
		StepDownOnRemoval:         true,
		Logger:                    n.logger,
	})
	must(err)
	n.RawNode = raw
}

// listen makes the library's log go to said.
func (n *node) listen(said io.Writer) { n.logger.SetOutput(said) }

func (n *node) serve(asked request) error {
	switch asked.Kind {
	case "start":
		return nil
	case "restart":
		n.restart()
		return nil
	case "tick":
		n.Tick()
		return nil
	case "step":
		message := &pb.Message{}
		if err := proto.Unmarshal(asked.Bytes, message); err != nil {
			return err
		}
		return n.Step(message)
	case "propose":
		return n.Propose(asked.Bytes)
	case "change":
		return n.Step(&pb.Message{
			Type:    pb.MsgProp.Enum(),
			From:    proto.Uint64(n.id),
			Entries: []*pb.Entry{{Type: pb.EntryType(asked.Type).Enum(), Data: asked.Bytes}},
		})
	case "read":
		n.ReadIndex(asked.Bytes)
		return nil
	case "transfer":
		n.TransferLeader(asked.To)
		return nil
	case "unreachable":
		n.ReportUnreachable(asked.To)
		return nil
	case "compact":
		if _, err := n.storage.Snapshot(); err != nil {
			return err
		}
		return n.storage.Compact(n.storage.applied)
	}
	return fmt.Errorf("unknown request: %s", asked.Kind)
}

// settle does all that is due, and says what came of it.
func (n *node) settle() answer {
	result := answer{}
	for n.HasReady() {
		ready := n.Ready()
		if !raft.IsEmptySnap(ready.Snapshot) {
			must(n.storage.ApplySnapshot(ready.Snapshot))
			n.storage.applied = ready.Snapshot.GetMetadata().GetIndex()
			n.storage.members = ready.Snapshot.GetMetadata().GetConfState()
			n.storage.digest = ready.Snapshot.GetData()
		}
		if !raft.IsEmptyHardState(ready.HardState) {
			must(n.storage.SetHardState(ready.HardState))
		}
		must(n.storage.Append(ready.Entries))
		for _, message := range ready.Messages {
			result.Messages = append(result.Messages, marshal(message))
			if message.GetType() == pb.MsgSnap {
				n.ReportSnapshot(message.GetTo(), raft.SnapshotFinish)
			}
		}
		for _, state := range ready.ReadStates {
			result.Reads = append(result.Reads, read{Index: state.Index, Context: state.RequestCtx})
		}
		for _, each := range ready.CommittedEntries {
			n.apply(each)
			result.Applied = append(result.Applied, entry{
				Index:         each.GetIndex(),
				Term:          each.GetTerm(),
				Digest:        n.storage.digest,
				Configuration: marshal(n.storage.members),
			})
		}
		n.Advance(ready)
	}
	basic := n.BasicStatus()
	result.Digest = n.storage.digest
	result.Status = status{
		Term:    basic.GetTerm(),
		Leader:  basic.Lead,
		Role:    basic.RaftState.String(),
		Commit:  basic.GetCommit(),
		Applied: n.storage.applied,
	}
	return result
}

func (n *node) apply(each *pb.Entry) {
	members := n.storage.members
	switch each.GetType() {
	case pb.EntryNormal:
		if len(each.GetData()) > 0 {
			digest := sha256.Sum256(append(bytes.Clone(n.storage.digest), each.GetData()...))
			n.storage.digest = digest[:]
		}
	case pb.EntryConfChange:
		change := &pb.ConfChange{}
		must(proto.Unmarshal(each.GetData(), change))
		members = n.ApplyConfChange(change)
	case pb.EntryConfChangeV2:
		change := &pb.ConfChangeV2{}
		must(proto.Unmarshal(each.GetData(), change))
		members = n.ApplyConfChange(change)
	}
	n.storage.members = members
	n.storage.applied = each.GetIndex()
}

func marshal(message proto.Message) []byte {
	bytes, err := proto.Marshal(message)
	must(err)
	return bytes
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
