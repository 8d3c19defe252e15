package drafts

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// farCommit is how long a commit takes on nodes that are far apart.
const farCommit = 30 * time.Millisecond

// counters are handlers that announce their number, and so make no request before their commit.
var counters = map[string]handler{
	"increment": func(c *call) error {
		_, err := c.KV().Increment("n", 1)
		return err
	},
	"update": func(c *call) error {
		_, err := update(c.KV(), "n", func(n *int) error {
			*n++
			return nil
		})
		return err
	},
}

// farStages returns nodes that share a store, and whose commits take farCommit.
func farStages(t *testing.T, nodes int, h handler) (stages []*stage) {
	l := newLedger(t)
	l.m.Strict = false
	for range nodes {
		s := stageOn(l, 0, map[string]handler{"h": h})
		s.own = draftsOn(l.m)
		s.commit = farCommit
		stages = append(stages, s)
	}
	return stages
}

// stream has each node handle events at its rate for half a second. It returns the longest wait for a commit, and
// fails the test unless the key has counted all events.
func stream(t *testing.T, stages []*stage, perSecond ...int) (longest time.Duration) {
	var mu sync.Mutex
	var all sync.WaitGroup
	events := 0
	for node, s := range stages {
		for i := range perSecond[node] / 2 {
			events++
			all.Go(func() {
				time.Sleep(time.Duration(i)*time.Second/time.Duration(perSecond[node]) + time.Duration(node)*7*time.Millisecond)
				begun := time.Now()
				if err := s.handle("h"); err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				longest = max(longest, time.Since(begun))
			})
		}
	}
	all.Wait()
	if got := stages[0].all()["n"]; got != fmt.Sprint(events) {
		t.Errorf("the key holds %s after %d events", got, events)
	}
	for _, s := range stages {
		s.empty("after the stream")
	}
	return longest
}

func TestChainSharesItsRoundTrips(t *testing.T) {
	for name, h := range counters {
		synctest.Test(t, func(t *testing.T) {
			if longest := stream(t, farStages(t, 1, h), 500); longest != farCommit {
				t.Errorf("%s: a commit took %v", name, longest)
			}
		})
	}
}

// Without turns, the first node's chain would keep the others from committing for as long as it lasts.
func TestChainStarvesNoOtherNode(t *testing.T) {
	for name, h := range counters {
		synctest.Test(t, func(t *testing.T) {
			if longest := stream(t, farStages(t, 3, h), 300, 20, 20); longest > 10*farCommit {
				t.Errorf("%s: a commit took %v", name, longest)
			}
		})
	}
}

// Once the nodes take turns, no commit is refused: each backlog waits until the one before it is applied.
func TestNodesTakeTurns(t *testing.T) {
	for name, h := range counters {
		synctest.Test(t, func(t *testing.T) {
			stages := farStages(t, 3, h)
			longest := stream(t, stages, 100, 100, 100)
			var tooEarly int64
			for _, s := range stages {
				tooEarly += s.tooEarly.Load()
			}
			if longest > 7*farCommit || tooEarly > 30 {
				t.Errorf("%s: a commit took %v, and %d of 150 links were refused", name, longest, tooEarly)
			}
		})
	}
}

// The handlers have told their users their numbers. So a lost proposal must not make any of them run again.
func TestChainOutlastsLostProposals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *stage
		s = farStages(t, 1, func(c *call) error {
			if err := counters["increment"](c); err != nil {
				return err
			}
			return s.send(c)
		})[0]
		s.loseEvery = 7
		stream(t, []*stage{s}, 100)
		if s.tooEarly.Load() == 0 || s.requests.Load() != 50 {
			t.Errorf("%d links came too early, and 50 handlers made %d requests", s.tooEarly.Load(), s.requests.Load())
		}
	})
}

func TestWritesWaitOnlyOnceForASlowClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stages := farStages(t, 2, counters["increment"])
		s := stages[0]
		slow := s.entryAt(stages[1].node)
		s.apply(&fsm.Done{
			Bot: "default", Shard: slow.Shard, Pos: slow.Pos, Handler: "h", Runner: slow.Runner,
			Reads: []fsm.KVRead{{Key: "n", Version: 9}},
		})
		for _, want := range []time.Duration{claimPatience + farCommit, farCommit} {
			begun := time.Now()
			s.crowd(3, "h")
			if took := time.Since(begun); took != want {
				t.Errorf("three commits took %v, want %v", took, want)
			}
		}
	})
}

// An update whose key keeps changing while its function runs leaves the conflict to its commit.
func TestLinkCommitsNoUpdateOfAStaleValue(t *testing.T) {
	l := newLedger(t)
	first := l.kv()
	link := l.kv()
	if err := errors.Join(first.Add("n", 1), first.BeforeRequest(), link.BeforeRequest()); err != nil {
		t.Fatal(err)
	}
	additions := 0
	_, err := update(link, "n", func(n *int) error {
		*n++
		if additions < maxUpdateTries {
			additions++
			l.write(fsm.KVChange{Key: "n", Add: 1}) // by another node
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	first.finish()
	link.finish()
	firstOut, _ := first.settle(t.Context())
	firstOut.Proposed()
	linkOut, _ := link.settle(t.Context())
	codes := []fsm.Code{l.done(first.entry, firstOut).Code, l.done(link.entry, linkOut).Code}
	if got, want := l.all()["n"], fmt.Sprint(additions+2); got != want {
		t.Errorf("the key holds %s, want %s; commits: %v", got, want, codes)
	}
}
