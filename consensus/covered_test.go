package consensus

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// scripted is a follower whose leader is played by the test. It is no voter, so it never starts an election.
type scripted struct {
	*cluster
	from, to *testNode
}

var scriptedMembers = raft.Configuration{Servers: []raft.Server{{ID: "n2", Address: "n2"}}}

func newScripted(t *testing.T) *scripted {
	t.Helper()
	c := newCluster(t, 0, nil)
	return &scripted{cluster: c, from: c.Start("n2"), to: c.Start("n1")}
}

func (s *scripted) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte(s.from.addr)}
}

// send sends entries of a term that follow prev, and fails unless they are accepted.
func (s *scripted) send(term, prev, prevTerm, commit uint64, ids ...string) {
	s.t.Helper()
	req := &raft.AppendEntriesRequest{
		RPCHeader: s.header(), Term: term, PrevLogEntry: prev, PrevLogTerm: prevTerm, LeaderCommitIndex: commit,
	}
	for i, id := range ids {
		req.Entries = append(req.Entries, &raft.Log{Index: prev + 1 + uint64(i), Term: term, Data: []byte(id + " 1")})
	}
	var resp raft.AppendEntriesResponse
	must(s.t, retryDeadConn(func() error {
		return s.from.wire.NetworkTransport.AppendEntries("n1", raft.ServerAddress(s.to.addr), req, &resp)
	}))
	if !resp.Success {
		s.t.Fatalf("%v after entry %d are refused", ids, prev)
	}
}

// stateAfter returns the snapshot of a log with these entries.
func stateAfter(ids ...string) toySnapshot {
	m := newToy()
	for i, id := range ids {
		m.Apply(uint64(i+1), []byte(id+" 1"))
	}
	state, _ := m.Capture()
	return state.(toySnapshot)
}

// install sends the snapshot of entries of a term, and fails unless it is accepted.
func (s *scripted) install(term uint64, ids ...string) {
	s.t.Helper()
	state := stateAfter(ids...)
	req := &raft.InstallSnapshotRequest{
		RPCHeader: s.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, Size: int64(len(state)),
		LastLogIndex: uint64(len(ids)), LastLogTerm: term,
		Configuration: raft.EncodeConfiguration(scriptedMembers), ConfigurationIndex: 1,
	}
	var resp raft.InstallSnapshotResponse
	at := raft.ServerAddress(s.to.addr)
	must(s.t, s.from.wire.NetworkTransport.InstallSnapshot("n1", at, req, &resp, bytes.NewReader(state)))
	if !resp.Success {
		s.t.Fatalf("the snapshot of %v is refused", ids)
	}
}

func (s *scripted) applies(want ...string) {
	s.t.Helper()
	wait.Until(s.t, "the entries applied", func() bool { return s.to.toy.read().Index >= uint64(len(want)) })
	if got := s.to.toy.read().Applied; !slices.Equal(got, want) {
		s.t.Fatalf("applied %v, want %v", got, want)
	}
}

// TestKeptEntriesAreNotCommitted: raft reads its commit index later than the end of its log, so a request may name a
// commit beyond its own entries.
func TestKeptEntriesAreNotCommitted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 0, "w", "x", "y", "z")
		s.install(2, "a", "b")
		s.send(2, 2, 2, 3)
		if got := s.to.CommitIndex(); got > 2 {
			t.Fatalf("entry %d of a deposed leader is committed", got)
		}
		s.send(2, 2, 2, 3, "c")
		s.applies("a", "b", "c")
	})
}

// TestASnapshotArrivesTwice: the leader has missed the first answer.
func TestASnapshotArrivesTwice(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 0, "w", "x", "y", "z")
		s.install(2, "a", "b")
		s.install(2, "a", "b")
		s.send(2, 2, 2, 3, "c")
		s.applies("a", "b", "c")
	})
}

// TestAPurgedFollowerGetsWhatItHas: the leader has missed an answer, and sends less than before, or its own snapshot.
func TestAPurgedFollowerGetsWhatItHas(t *testing.T) {
	for name, again := range map[string]func(*scripted){
		"entries":  func(s *scripted) { s.send(1, 1, 1, 3, "b") },
		"snapshot": func(s *scripted) { s.install(1, "a", "b") },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			s := newScripted(t)
			s.install(1, "a")
			s.send(1, 1, 1, 3, "b", "c", "d")
			s.applies("a", "b", "c")
			s.purge(s.to)
			again(s)
			must(s.t, s.to.logs.GetLog(4, new(raft.Log))) // it was acknowledged
			s.send(1, 2, 1, 5, "c", "d", "e")
			s.applies("a", "b", "c", "d", "e")
		})
	}
}

// TestACrashWhileASnapshotIsInstalled: the snapshot is on the disk, and the log that it contradicts still is. As a
// leader, the node would send those entries as committed ones.
func TestACrashWhileASnapshotIsInstalled(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 0, "w", "x", "y", "z")
		s.Close(s.to)
		sink, err := s.to.opts.Memory.Store().Snapshots.Create(raft.SnapshotVersionMax, 2, 2, scriptedMembers, 1, nil)
		must(s.t, err)
		must(s.t, fsmSnapshot{stateAfter("a", "b")}.Persist(sink))
		s.to = s.Restart(s.to)
		s.send(2, 2, 2, 3, "c")
		s.applies("a", "b", "c")
		var e raft.Log
		if err := s.to.logs.GetLog(2, &e); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("the log has %q below the snapshot: %v", e.Data, err)
		}
	})
}

// TestRecoveryLeavesKeptEntriesOut: they don't follow the snapshot's state.
func TestRecoveryLeavesKeptEntriesOut(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 0, "w", "x", "y", "z")
		s.install(2, "a", "b")
		s.Close(s.to)
		f, err := OpenOffline(s.to.opts)
		must(s.t, err)
		m := newToy()
		_, err = f.Replay(m)
		must(s.t, errors.Join(err, f.Close()))
		if got := m.read().Applied; !slices.Equal(got, []string{"a", "b"}) {
			t.Errorf("applied %v", got)
		}
	})
}

// TestTwoDeletionsOfTheWholeLog: a purge and the installation of a snapshot have read the same first index.
func TestTwoDeletionsOfTheWholeLog(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 1, "a")
		s.install(1, "a", "b")
		must(s.t, s.to.logs.DeleteRange(1, 1))
	})
}

// TestARestoreThatWasNeverCommitted: a follower has installed it, and the next leader's snapshot is below it.
func TestARestoreThatWasNeverCommitted(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.Close(s.to)
		s.tune = encrypted(t) // a Memory keeps only its highest snapshot
		s.to = s.Start("n1")
		s.install(1, "w", "x", "y", "z")
		s.install(2, "a", "b")
		s.applies("a", "b")
		s.send(2, 2, 2, 3, "c", "d")
		s.applies("a", "b", "c")
		t.Log(s.to.Purge(t.Context())) // it may fail, but must leave the entry that isn't applied
		s.send(2, 4, 2, 4)
		s.applies("a", "b", "c", "d")
	})
}
