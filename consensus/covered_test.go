package consensus

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// scripted is a follower whose leader is played by the test. It is no voter, so it never starts an election.
type scripted struct {
	*cluster
	from, to *testNode
}

var (
	scriptedMembers = raft.Configuration{Servers: []raft.Server{{ID: "n2", Address: "n2"}}}
	otherMembers    = raft.Configuration{Servers: []raft.Server{{ID: "n2", Address: "n2"}, {ID: "n3", Address: "n3"}}}
)

func newScripted(t *testing.T) *scripted {
	t.Helper()
	c := newCluster(t, 0, nil)
	return &scripted{cluster: c, from: c.Start("n2"), to: c.Start("n1")}
}

func (s *scripted) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte(s.from.addr)}
}

// request returns entries of a term that follow prev. The id "members" stands for a change to otherMembers.
func (s *scripted) request(term, prev, prevTerm, commit uint64, ids ...string) *raft.AppendEntriesRequest {
	req := &raft.AppendEntriesRequest{
		RPCHeader: s.header(), Term: term, PrevLogEntry: prev, PrevLogTerm: prevTerm, LeaderCommitIndex: commit,
	}
	for i, id := range ids {
		e := &raft.Log{Index: prev + 1 + uint64(i), Term: term, Data: []byte(id + " 1")}
		if id == "members" {
			e.Type, e.Data = raft.LogConfiguration, raft.EncodeConfiguration(otherMembers)
		}
		req.Entries = append(req.Entries, e)
	}
	return req
}

// accepts sends a request, and reports whether it is accepted.
func (s *scripted) accepts(req *raft.AppendEntriesRequest) bool {
	var resp raft.AppendEntriesResponse
	err := retryDeadConn(func() error {
		return s.from.wire.NetworkTransport.AppendEntries("n1", raft.ServerAddress(s.to.addr), req, &resp)
	})
	return err == nil && resp.Success
}

// send sends a request, and fails unless it is accepted.
func (s *scripted) send(term, prev, prevTerm, commit uint64, ids ...string) {
	s.t.Helper()
	if !s.accepts(s.request(term, prev, prevTerm, commit, ids...)) {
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
	if !s.acceptsSnapshot(term, ids...) {
		s.t.Fatalf("the snapshot of %v is refused", ids)
	}
}

func (s *scripted) acceptsSnapshot(term uint64, ids ...string) bool {
	state := stateAfter(ids...)
	req := &raft.InstallSnapshotRequest{
		RPCHeader: s.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: term, Size: int64(len(state)),
		LastLogIndex: uint64(len(ids)), LastLogTerm: term,
		Configuration: raft.EncodeConfiguration(scriptedMembers), ConfigurationIndex: 1,
	}
	var resp raft.InstallSnapshotResponse
	at := raft.ServerAddress(s.to.addr)
	s.from.wire.CloseStreams() // they may lead to an earlier process
	err := s.from.wire.NetworkTransport.InstallSnapshot("n1", at, req, &resp, bytes.NewReader(state))
	return err == nil && resp.Success
}

// retune starts the follower anew, with other options.
func (s *scripted) retune(tune func(*Options)) {
	s.tune = tune
	s.to = s.Restart(s.to)
}

func (s *scripted) hasMembers(want raft.Configuration) {
	s.t.Helper()
	if got := s.to.Servers(); !slices.Equal(got, servers(want)) {
		s.t.Errorf("the members are %v, want %v", got, servers(want))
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

// TestMembersAboveASnapshot: the follower dies before it answers, and the leader purges.
func TestMembersAboveASnapshot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 0, "a", "b", "members")
		s.to = s.Restart(s.to)
		s.install(1, "a", "b")
		s.send(1, 2, 1, 3, "members")
		s.applies("a", "b")
		s.hasMembers(otherMembers)
	})
}

// slowMachine takes a second to read a snapshot, and two to write one.
type slowMachine struct{ Machine }

type slowSnapshot struct{ Snapshot }

func slowSnapshots(o *Options) { o.Machine = slowMachine{o.Machine} }

func (m slowMachine) Restore(r io.Reader) error {
	time.Sleep(time.Second)
	return m.Machine.Restore(r)
}

func (m slowMachine) Capture() (Snapshot, error) {
	s, err := m.Machine.Capture()
	return slowSnapshot{s}, err
}

func (s slowSnapshot) WriteTo(w io.Writer) (int64, error) {
	time.Sleep(2 * time.Second)
	return s.Snapshot.WriteTo(w)
}

// TestMembersBelowASnapshot: a late request with an older change of members arrives during the installation.
func TestMembersBelowASnapshot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.retune(slowSnapshots)
		installed := make(chan bool, 1)
		go func() { installed <- s.acceptsSnapshot(1, "a", "b", "c") }()
		synctest.Wait()
		s.send(1, 0, 0, 0, "members")
		if !receive(t, installed) {
			t.Error("the snapshot is refused")
		}
		s.hasMembers(scriptedMembers)
	})
}

// TestAnOlderSnapshotEndsLast: raft would forget the installed one. As a leader it would then send that without end,
// since it finds the last entry neither there nor in the log.
func TestAnOlderSnapshotEndsLast(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.retune(slowSnapshots)
		s.send(1, 0, 0, 1, "a")
		s.applies("a")
		taken := make(chan error, 1)
		go func() { taken <- s.to.Snapshot(t.Context()) }()
		synctest.Wait()
		if !s.acceptsSnapshot(1, "a", "b", "c") {
			s.install(1, "a", "b", "c") // a leader's second attempt
		}
		must(t, receive(t, taken))
		if got := s.to.LastIndex(); got != 3 {
			t.Errorf("the last entry is %d, want 3", got)
		}
	})
}

// TestARestoreThatWasNeverCommitted: a follower has installed it, and hears of the next leader by a heartbeat first.
func TestARestoreThatWasNeverCommitted(t *testing.T) {
	for name, accepts := range map[string]func(*scripted) bool{
		"entries below":  func(s *scripted) bool { return s.accepts(s.request(3, 1, 2, 2, "b")) },
		"entries across": func(s *scripted) bool { return s.accepts(s.request(3, 3, 2, 2, "d", "e")) },
		"entries above":  func(s *scripted) bool { return s.accepts(s.request(3, 9, 1, 2, "j")) },
		"snapshot":       func(s *scripted) bool { return s.acceptsSnapshot(3, "a", "b") },
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			s, fatal := newScripted(t), make(chan error, 1)
			s.retune(onDisk(simtest.Dir(t), fatal))
			s.install(2, "w", "x", "y", "z")
			s.send(3, 0, 0, 0)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if s.to.WaitApplied(ctx, 2) == nil {
				t.Error("a linearizable read passes")
			}
			if s.to.Vouch(3) {
				t.Error("it may become fresh")
			}
			if accepts(s) {
				t.Error("the request is accepted")
			}
			if err := receive(t, fatal); !errors.Is(err, ErrRestoreUnfinished) {
				t.Error(err)
			}
		})
	}
}

// TestALeaderLacksACommittedSnapshot: that is usual for a deposed leader, and impossible for a later one.
func TestALeaderLacksACommittedSnapshot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s, fatal := newScripted(t), make(chan error, 1)
		s.retune(onDisk(simtest.Dir(t), fatal))
		s.install(2, "a", "b")
		s.send(2, 2, 2, 2)
		if s.accepts(s.request(1, 1, 1, 0, "x", "y")) || s.acceptsSnapshot(1, "a", "x", "y") || len(fatal) > 0 {
			t.Fatal("a deposed leader's request has had an effect")
		}
		s.accepts(s.request(3, 1, 1, 0, "x"))
		if err := receive(t, fatal); !errors.Is(err, ErrContradicted) {
			t.Error(err)
		}
	})
}

// TestAContradictionAfterARestart: raft has forgotten its commit index, but the disk has it.
func TestAContradictionAfterARestart(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s, fatal := newScripted(t), make(chan error, 1)
		s.retune(onDisk(simtest.Dir(t), fatal))
		s.install(2, "a", "b")
		s.send(2, 2, 2, 2)
		s.send(2, 2, 2, 2, "c")
		s.to = s.Restart(s.to)
		s.accepts(s.request(3, 1, 1, 0, "x"))
		if err := receive(t, fatal); !errors.Is(err, ErrContradicted) {
			t.Error(err)
		}
	})
}

// votes asks for a pre-vote and a vote, for a log that ends with the entry last, and checks both answers.
func (s *scripted) votes(term, last, lastTerm uint64, want bool) {
	s.t.Helper()
	at := raft.ServerAddress(s.to.addr)
	var pre raft.RequestPreVoteResponse
	must(s.t, s.from.wire.RequestPreVote("n1", at, &raft.RequestPreVoteRequest{
		RPCHeader: s.header(), Term: term, LastLogIndex: last, LastLogTerm: lastTerm,
	}, &pre))
	var vote raft.RequestVoteResponse
	must(s.t, s.from.wire.RequestVote("n1", at, &raft.RequestVoteRequest{
		RPCHeader: s.header(), Term: term, LastLogIndex: last, LastLogTerm: lastTerm,
	}, &vote))
	if pre.Granted != want || vote.Granted != want || vote.Term != term {
		s.t.Errorf("a log up to %d: pre-vote %v, vote %v in term %d; want %v in term %d",
			last, pre.Granted, vote.Granted, vote.Term, want, term)
	}
}

// TestNoVoteBelowASnapshot: the candidate's last entry is of a later term than a restore that it lacks.
func TestNoVoteBelowASnapshot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.install(1, "a", "b", "c")
		s.votes(4, 2, 2, false)
		s.to = s.Restart(s.to)
		s.votes(5, 2, 2, false)
		s.votes(6, 3, 1, true)
		s.send(6, 3, 1, 3, "d", "e")
		s.votes(8, 4, 7, true) // above the snapshot, a shorter log of a later term wins as usual
	})
}

// TestVotesWhileASnapshotWaits: the leader's snapshot arrives while the follower writes its own.
func TestVotesWhileASnapshotWaits(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.retune(slowSnapshots)
		s.send(1, 0, 0, 1, "a")
		s.applies("a")
		taken, installed := make(chan error, 1), make(chan bool, 1)
		go func() { taken <- s.to.Snapshot(t.Context()) }()
		synctest.Wait()
		go func() { installed <- s.acceptsSnapshot(1, "a", "b", "c") }()
		synctest.Wait()
		asked := time.Now()
		s.votes(2, 3, 1, true)
		if took := time.Since(asked); took > 0 {
			t.Errorf("the votes took %v", took)
		}
		if receive(t, installed) {
			t.Error("the deposed leader's snapshot is accepted")
		}
		must(t, receive(t, taken))
	})
}

// TestVotesAfterASnapshotStopsArriving: the leader's machine dies without a reset while it sends a snapshot.
func TestVotesAfterASnapshotStopsArriving(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s := newScripted(t)
		s.send(1, 0, 0, 1, "a")
		const sent = 1 << 20 // more than raft buffers
		rest, dead := io.Pipe()
		req := &raft.InstallSnapshotRequest{
			RPCHeader: s.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: 1, Size: 100 * sent,
			LastLogIndex: 9, LastLogTerm: 1,
			Configuration: raft.EncodeConfiguration(scriptedMembers), ConfigurationIndex: 1,
		}
		ended := make(chan error, 1)
		go func() {
			data, at := io.MultiReader(bytes.NewReader(make([]byte, sent)), rest), raft.ServerAddress(s.to.addr)
			ended <- s.from.wire.NetworkTransport.InstallSnapshot("n1", at, req, new(raft.InstallSnapshotResponse), data)
		}()
		defer func() {
			_ = dead.CloseWithError(io.ErrUnexpectedEOF)
			<-ended
		}()
		time.Sleep(s.to.opts.RPCTimeout + time.Second)
		s.votes(2, 1, 1, true)
		time.Sleep(time.Minute) // a connection between two requests stays open
		s.send(2, 1, 1, 2, "b")
		s.applies("a", "b")
	})
}
