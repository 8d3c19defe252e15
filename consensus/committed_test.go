package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// withCommitted returns a follower that has just restarted. It knows that the entries a and b are committed, and also
// has the entry c. Its questions to the leader go to ask.
func withCommitted(t *testing.T, ask CallerFunc) (*scripted, chan error) {
	t.Helper()
	s, fatal := newScripted(t), make(chan error, 1)
	disk := onDisk(simtest.Dir(t), fatal)
	s.retune(func(o *Options) {
		disk(o)
		o.Caller = ask
	})
	s.send(2, 0, 0, 2, "a", "b")
	s.send(2, 2, 2, 2, "c")
	s.to = s.Restart(s.to)
	return s, fatal
}

func olderLeader(context.Context, string, []byte) ([]byte, error) { return nil, ErrCallRefused }

// TestCommittedEntriesAreNotTruncated: the leader can't be asked, so only the truncation shows the contradiction.
func TestCommittedEntriesAreNotTruncated(t *testing.T) {
	for name, tt := range map[string]struct {
		from           uint64
		isContradicted bool
	}{"the whole log": {1, true}, "the last committed entry": {2, true}, "an uncommitted entry": {3, false}} {
		simtest.Sub(t, name, func(t *testing.T) {
			s, fatal := withCommitted(t, olderLeader)
			if s.accepts(s.request(3, tt.from-1, 2, 0, "x")) == tt.isContradicted {
				t.Fatalf("the request is accepted: %v", tt.isContradicted)
			}
			if !tt.isContradicted {
				return
			}
			if err := receive(t, fatal); !errors.Is(err, ErrContradicted) {
				t.Error(err)
			}
			if last, err := s.to.store.Log.LastIndex(); last != 3 {
				t.Errorf("the log ends at %d, %v", last, err)
			}
		})
	}
}

func TestSnapshotWaitsForTheComparison(t *testing.T) {
	hasTerm := func(term uint64) CallerFunc {
		return func(context.Context, string, []byte) ([]byte, error) {
			return append(binary.AppendUvarint(nil, term), 0), nil
		}
	}
	for name, tt := range map[string]struct {
		ask                         CallerFunc
		isInstalled, isContradicted bool
	}{
		"the leader has the entry":  {ask: hasTerm(2), isInstalled: true},
		"it has another":            {ask: hasTerm(3), isContradicted: true},
		"it is of an older version": {ask: olderLeader, isInstalled: true},
		"it can't tell": {
			ask: func(context.Context, string, []byte) ([]byte, error) { return nil, nil }, isInstalled: true,
		},
		"it doesn't answer": {
			ask: func(context.Context, string, []byte) ([]byte, error) { return nil, context.DeadlineExceeded },
		},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			s, fatal := withCommitted(t, tt.ask)
			isInstalled := s.acceptsSnapshot(3, "v", "w", "x", "y", "z")
			if isContradicted := len(fatal) > 0; isInstalled != tt.isInstalled || isContradicted != tt.isContradicted {
				t.Errorf("installed: %v, contradicted: %v", isInstalled, isContradicted)
			}
		})
	}
}

// TestHistoryOutlastsTheLog: each restart of the only node begins a term.
func TestHistoryOutlastsTheLog(t *testing.T) {
	for _, kind := range store.Kinds {
		simtest.Sub(t, string(kind), func(t *testing.T) {
			disk := onDisk(simtest.Dir(t), nil)
			c := newCluster(t, 1, func(o *Options) {
				disk(o)
				o.LogStore = kind
			})
			want := make(map[uint64]span)
			for round := range 4 {
				time.Sleep(time.Second) // on the virtual clock, so that the terms begin at different times
				n := c.Restart(c.Leader())
				began := uint64(time.Now().UnixMilli())
				want[c.commit("a 1")] = span{Term: n.Term(), Began: began}
				c.commit("b 1")
				if round%2 == 1 {
					c.commit("c 1")
					must(t, n.Purge(t.Context()))
				}
			}
			for index, s := range want {
				if got, ok := c.Leader().commits.history.find(index); !ok || got.Term != s.Term || got.Began != s.Began {
					t.Errorf("entry %d is of %+v, want %+v", index, got, s)
				}
			}
		})
	}
}

// TestFirstStartIsKilledHalfWay makes each directory that a first start leaves between two of its writes.
func TestFirstStartIsKilledHalfWay(t *testing.T) {
	for name, tt := range map[string]struct {
		missing          []string
		isBlank, hasTerm bool
	}{
		"after the vote":             {missing: []string{"extent", "wal"}},
		"after the blank extent":     {missing: []string{"wal"}, isBlank: true},
		"after the log":              {isBlank: true},
		"after the bootstrap's term": {hasTerm: true},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			parent := simtest.Dir(t)
			dir := filepath.Join(parent, "n1")
			st, err := store.Open(store.Options{Dir: dir, SegmentBytes: 8 << 10})
			must(t, err)
			if tt.hasTerm {
				must(t, st.Vote.SetUint64([]byte(keyTerm), 1))
			}
			must(t, st.Close())
			if tt.isBlank {
				must(t, os.WriteFile(filepath.Join(dir, "extent"), make([]byte, 1024), 0o600))
			}
			for _, name := range tt.missing {
				must(t, os.RemoveAll(filepath.Join(dir, name)))
			}
			newCluster(t, 1, onDisk(parent, nil)).commit("a 1")
		})
	}
}

// wrongTimes is a log in which a bit of each entry's time has flipped, which no checksum notices.
type wrongTimes struct{ raft.LogStore }

func (l wrongTimes) GetLog(index uint64, out *raft.Log) error {
	err := l.LogStore.GetLog(index, out)
	out.AppendedAt = time.Unix(out.AppendedAt.Unix()^1, 0)
	return err
}

func TestDamagedTimeIsNoContradiction(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		fatal := make(chan error, 3)
		disk := onDisk(simtest.Dir(t), fatal)
		c := newCluster(t, 3, func(o *Options) {
			disk(o)
			if o.ID == "n1" {
				o.WrapStore = func(st *store.Store) { st.Log = wrongTimes{st.Log} }
			}
		})
		c.commit("a 1")
		c.commit("b 1")
		if id := c.Leader().ID(); id != "n1" {
			t.Fatalf("%s leads", id)
		}
		healthy := c.Restart(c.Node("n2"))
		index := c.commit("c 1")
		wait.Until(t, "n2 goes on or stops", func() bool { return healthy.toy.read().Index >= index || len(fatal) > 0 })
		if len(fatal) > 0 {
			t.Error(<-fatal)
		}
	})
}

// TestReplacedLogIsNoHistory: the node was killed after it had stored a leader's snapshot, and before it deleted its
// log. If it leads next, followers ask it while its first append is still deleting that log.
func TestReplacedLogIsNoHistory(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		s, _ := withCommitted(t, olderLeader)
		killed := &Offline{opts: s.to.opts, store: s.to.store}
		must(t, killed.Found(stateAfter("a", "b", "x", "y", "z"), s.to.addr, 5, 3))
		h := s.to.commits.history
		if got, known := h.find(2); !known || got.Term != 2 {
			t.Errorf("the committed entry is of %+v, known: %v", got, known)
		}
		if got, known := h.find(3); known {
			t.Errorf("a deposed leader's entry counts, with %+v", got)
		}
	})
}

// TestRestoreBeginsNoTerm: raft ends a restore with the same kind of entry with which it begins a term.
func TestRestoreBeginsNoTerm(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c, leader, saved := savedCluster(t, 3, onDisk(simtest.Dir(t), nil))
		before, _ := leader.commits.history.find(leader.LastIndex())
		if before.Began == 0 {
			t.Fatalf("the leader doesn't know when its term began: %+v", before)
		}
		time.Sleep(time.Second) // on the virtual clock, so that the restore has another time
		must(t, leader.RestoreSnapshot(t.Context(), restoration(saved, nil)))
		index := c.commit("b 2")
		c.EnsureSame()
		for _, n := range c.Live() {
			if after, known := n.commits.history.find(index); !known || after.differsFrom(before) {
				t.Errorf("%s: the term was %+v, and is %+v after the restore", n.id, before, after)
			}
		}
	})
}
