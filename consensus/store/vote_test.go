package store

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// crashing reopens the vote's file after each of raft's writes, as a process would that had crashed there.
type crashing struct {
	*vote
	found func(reopened *vote, err error)
}

func (c crashing) Set(key, value []byte) error {
	defer func() { c.found(openVote(c.dir, true)) }()
	return c.vote.Set(key, value)
}

func (c crashing) SetUint64(key []byte, value uint64) error {
	defer func() { c.found(openVote(c.dir, true)) }()
	return c.vote.SetUint64(key, value)
}

// TestVoteIsOneWrite lets raft itself vote, so it also notices if a new version of raft stores votes differently.
func TestVoteIsOneWrite(t *testing.T) {
	t.Parallel()
	v, err := openVote(simtest.Dir(t), false)
	must(t, err)
	candidates := map[uint64]string{0: "", 1: "joe", 2: "mike"}
	stable := crashing{v, func(reopened *vote, err error) {
		term, missing := reopened.GetUint64([]byte("LastVoteTerm"))
		candidate, _ := reopened.Get([]byte("LastVoteCand"))
		if err != nil || missing != nil && !errors.Is(missing, errNoValue) || string(candidate) != candidates[term] {
			t.Errorf("after a crash the vote of term %d is for %q: %v, %v", term, candidate, err, missing)
		}
	}}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput, conf.HeartbeatTimeout, conf.ElectionTimeout = "robert", io.Discard,
		time.Hour, time.Hour
	addr, voter := raft.NewInmemTransport("")
	_, others := raft.NewInmemTransportWithTimeout("", time.Minute)
	others.Connect(addr, voter)
	r, err := raft.NewRaft(conf, new(raft.MockFSM), raft.NewInmemStore(), stable, raft.NewInmemSnapshotStore(), voter)
	must(t, err)
	defer func() { _ = r.Shutdown().Error() }()
	for term := uint64(1); term <= 2; term++ {
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, Addr: []byte(candidates[term])}
		var resp raft.RequestVoteResponse
		err := others.RequestVote("robert", addr, &raft.RequestVoteRequest{RPCHeader: header, Term: term}, &resp)
		if err != nil || !resp.Granted {
			t.Fatalf("term %d: granted %v, %v", term, resp.Granted, err)
		}
		reopened, err := openVote(v.dir, true)
		if stored, _ := reopened.GetUint64([]byte("LastVoteTerm")); err != nil || stored != term {
			t.Errorf("the vote of term %d was granted, and the disk has term %d: %v", term, stored, err)
		}
	}
}
