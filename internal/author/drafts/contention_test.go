package drafts

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Each of three nodes has a backlog of handlers that update one key. A commit of one node makes the drafts of the other
// two stale. The work for one commit must not grow with the backlog, or a backlog would keep itself alive.
func TestBacklogsOfSeveralNodesShareAKey(t *testing.T) {
	for lanes, cost := range map[int]time.Duration{50: 2 * time.Millisecond, 200: 100 * time.Microsecond} {
		t.Run(fmt.Sprint(lanes, " lanes"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { shareAKey(t, lanes, cost) })
		})
	}
}

// shareAKey runs lanes of events on each node. Each call of the update's function takes the node's processor for cost.
func shareAKey(t *testing.T, lanes int, cost time.Duration) {
	const nodes, eventsPerLane = 3, 3
	l := newLedger(t)
	l.m.Strict = false
	defer l.close()
	var calls atomic.Int64
	var all sync.WaitGroup
	var stages []*stage
	for node := range nodes {
		var s *stage
		processor := make(chan struct{}, 1)
		s = stageOn(l, time.Duration(node)*time.Millisecond, map[string]handler{"h": func(c *call) error {
			_, err := update(c.KV(), "n", func(n *int) error {
				calls.Add(1)
				processor <- struct{}{}
				time.Sleep(cost)
				<-processor
				*n++
				return nil
			})
			if err != nil {
				return err
			}
			return s.send(c)
		}})
		stages = append(stages, s)
		for range lanes {
			all.Go(func() {
				for range eventsPerLane {
					if err := s.handle("h"); err != nil {
						t.Error(err)
					}
				}
			})
		}
	}
	all.Wait()
	events := nodes * lanes * eventsPerLane
	var proposals int64
	for _, s := range stages {
		proposals += s.proposals.Load()
	}
	if proposalsPerEvent := float64(proposals) / float64(events); proposalsPerEvent > 6 {
		t.Errorf("each event's commit was proposed %.1f times", proposalsPerEvent)
	}
	if callsPerEvent := float64(calls.Load()) / float64(events); callsPerEvent > 4 {
		t.Errorf("the function was called %.1f times for each event", callsPerEvent)
	}
	if sum, _ := l.drafts.committed("n"); string(sum.value) != fmt.Sprint(events) {
		t.Errorf("the key holds %s after %d events", sum.value, events)
	}
	for _, s := range stages {
		if len(s.own.turns) > 0 {
			t.Errorf("a turn has not ended: %+v", s.own.turns)
		}
	}
}
