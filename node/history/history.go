// Package history makes the console's timeline. Each node records what it sees (package watch); this
// package collects the records from all nodes, and has the leader store them. It also keeps the counts for the
// charts of an hour and a day, which take no entries of the log: the nodes copy them from each other.
package history

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node/bots"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/watch"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

// askTimeout bounds the wait for the other nodes' reports.
const askTimeout = 400 * time.Millisecond

// gapsShown is how many of a bot's newest gaps are shown.
const gapsShown = 50

// History merges the records of all nodes. All fields but Dir are required.
type History struct {
	ID, Version string
	Dir         string          // data directory, "" for memory
	Own         *watch.Recorder // this node's records
	State       *replica.Replica
	Raft        *consensus.Raft
	Manager     *shard.Manager
	Bots        *bots.Bots
	Names       []string // the bots' names
	Peers       *peers.Peers
	// Status returns the cluster's status.
	Status func(context.Context) (admin.Status, error)
	// Scheduled has the schedules of this node's programs, by bot. They go by Clock.
	Scheduled map[string][]protocol.Schedule
	Clock     func() time.Time
	Log       *zap.Logger

	book   watch.Book
	copied sync.Map // by node, the watch.Place up to which its ledger is copied
}

// Overview returns what the console shows: the status, and the records of all nodes that answer in
// time.
func (h *History) Overview(ctx context.Context) (admin.Overview, error) {
	var reports []watch.Report
	var wg sync.WaitGroup
	wg.Go(func() { reports = h.recollect(ctx) })
	st, err := h.Status(ctx)
	wg.Wait()
	if err != nil {
		return admin.Overview{}, err
	}
	return admin.Overview{
		AtMS: time.Now().UnixMilli(), Status: st, Activity: watch.Activity(reports), Timeline: h.timeline(),
	}, nil
}

// Timeline implements admin.History.
func (h *History) Timeline(ctx context.Context) []admin.Happening {
	h.recollect(ctx)
	return h.timeline()
}

// timeline returns the newest happenings of the book and of the replicated state.
func (h *History) timeline() []admin.Happening {
	_, kept := h.kept()
	return h.book.Timeline(slices.AppendSeq(h.gaps(), maps.Values(kept)))
}

// recollect asks all nodes for their reports, and adds the news to the book.
func (h *History) recollect(ctx context.Context) []watch.Report {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	own := h.remembered(h.book.Place(h.ID))
	h.book.Take(h.ID, own)
	out := []watch.Report{own}
	var mu sync.Mutex
	h.Peers.Each(func(id, addr string) {
		place := h.book.Place(id)
		a, err := h.Peers.Ask(ctx, addr, peers.Request{Kind: "watch", After: &place})
		if err != nil || a.Watch == nil {
			return // the node is down, or its version keeps no records
		}
		h.book.Take(id, *a.Watch)
		mu.Lock()
		defer mu.Unlock()
		out = append(out, *a.Watch)
	})
	return out
}

// Answer answers a request for this node's report.
func (h *History) Answer(_ context.Context, req peers.Request) (peers.Answer, error) {
	var after watch.Place
	if req.After != nil {
		after = *req.After
	}
	r := h.remembered(after)
	return peers.Answer{Watch: &r}, nil
}

// remembered returns this node's report, with the news after a place.
func (h *History) remembered(after watch.Place) watch.Report {
	r := h.Own.Report(after)
	for _, name := range h.Names {
		b := r.Bots[name]
		b.Waiting, b.Limited = h.Bots.Bot(name).Limited()
		r.Bots[name] = b
	}
	return r
}

// gaps returns the newest gaps in the replicated state.
func (h *History) gaps() (out []admin.Happening) {
	h.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			all := s.Bot(name).Gaps
			for _, g := range all[max(len(all)-gapsShown, 0):] {
				out = append(out, gapHappening(name, g))
			}
		}
	})
	return out
}

// gapHappening describes a gap. A consumer's is of no shard.
func gapHappening(bot string, g fsm.GapRecord) admin.Happening {
	out := admin.Happening{
		ID: fmt.Sprintf("gap/%s/%d/%d/%d", bot, g.Shard.Index, g.At, g.From), AtMS: g.At, Kind: admin.HappenedGap,
		Bot: bot, Code: g.Kind,
	}
	if g.Kind == fsm.GapConsumer {
		out.Message = fmt.Sprintf("events %d to %d were dropped before a worker or a client had caught up with them",
			g.From+1, g.To)
	} else {
		out.Shards = []int{int(g.Shard.Index)}
	}
	return out
}

// Record notes what this node sees until ctx ends.
func (h *History) Record(ctx context.Context) {
	h.Own.Started(h.Version)
	changes := h.Raft.Leadership()
	tick := pause.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case c, ok := <-changes:
			if !ok {
				return
			}
			if c.Leader.Known {
				h.Own.Leads(c.Leader.ID, c.Leader.Term)
			}
		case <-tick.C:
			h.count()
			h.noteWorkers()
		case <-ctx.Done():
			return
		}
	}
}

// count records the bots' totals.
func (h *History) count() {
	read, sent := make(map[string]uint64), h.Bots.Use().Requests
	for ref, s := range h.Manager.Status() {
		read[ref.Bot] += s.Read
	}
	for _, name := range h.Names {
		totals := watch.Totals{Events: read[name], Requests: sent[name]}
		_, limited := h.Bots.Bot(name).Limited()
		for _, n := range limited {
			totals.Limited += uint64(n)
		}
		h.Own.Count(name, totals)
	}
}

// noteWorkers records the workers' active copies. A node that replays its log would record old deploys as new.
func (h *History) noteWorkers() {
	if !h.State.CaughtUp() {
		return
	}
	h.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			c, _ := s.Bot(name).Consumer(fsm.WorkerConsumer)
			if active, ok := c.Active(); ok {
				h.Own.WorkerRuns(name, active)
			}
		}
	})
}
