package report

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/shard/protocol"
)

// askTimeout bounds the wait for the other nodes' reports.
const askTimeout = 400 * time.Millisecond

// gapsShown is how many of a bot's newest gaps are shown.
const gapsShown = 50

// History merges what all nodes have recorded, for the console's timeline and charts. The leader stores the timeline in
// the replicated state. The counts for the charts stay out of the log: the nodes copy them from each other. All
// exported fields are required.
type History struct {
	*Cluster
	Recorder *status.Recorder // this node's records
	// Scheduled has the schedules of this node's programs, by bot. Their times are those of Cluster.Clock.
	Scheduled map[string][]protocol.Schedule

	merged    status.Timeline
	rollbacks status.RollbackLog // belongs to noteWorkers
	copied    sync.Map           // by node, the status.Cursor up to which its series store is copied
}

// Overview returns what the console shows: the status, and the records of all nodes that answer in
// time.
func (h *History) Overview(ctx context.Context) (api.Overview, error) {
	var reports []status.Update
	var wg sync.WaitGroup
	wg.Go(func() { reports = h.collect(ctx) })
	st, err := h.Status(ctx)
	wg.Wait()
	if err != nil {
		return api.Overview{}, err
	}
	return api.Overview{
		AtMS: time.Now().UnixMilli(), Status: st, Activity: status.Activity(reports), Timeline: h.timeline(),
	}, nil
}

// Timeline implements admin.History.
func (h *History) Timeline(ctx context.Context) []api.Happening {
	h.collect(ctx)
	return h.timeline()
}

// timeline returns the newest happenings of the timeline and of the replicated state.
func (h *History) timeline() []api.Happening {
	_, kept := h.stored()
	return h.merged.List(slices.AppendSeq(h.gaps(), maps.Values(kept)))
}

// collect asks all nodes for their reports, and adds the changes to the timeline.
func (h *History) collect(ctx context.Context) []status.Update {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	own := h.localUpdate(h.merged.Cursor(h.Self.ID))
	h.merged.Merge(h.Self.ID, own)
	out := []status.Update{own}
	var mu sync.Mutex
	h.Peers.Each(func(id, addr string) {
		cursor := h.merged.Cursor(id)
		a, err := h.Peers.Ask(ctx, addr, peers.Request{Kind: "watch", After: &cursor})
		if err != nil || a.Watch == nil {
			return // the node is down, or its version keeps no records
		}
		h.merged.Merge(id, *a.Watch)
		mu.Lock()
		defer mu.Unlock()
		out = append(out, *a.Watch)
	})
	return out
}

// answerUpdate answers a request for this node's report.
func (h *History) answerUpdate(_ context.Context, req peers.Request) (peers.Answer, error) {
	var after status.Cursor
	if req.After != nil {
		after = *req.After
	}
	r := h.localUpdate(after)
	return peers.Answer{Watch: &r}, nil
}

// localUpdate returns this node's report, with the changes after a cursor.
func (h *History) localUpdate(after status.Cursor) status.Update {
	r := h.Recorder.UpdateAfter(after)
	for _, name := range h.Bots.Names() {
		b := r.Bots[name]
		b.Waiting, b.Limited = h.Bots.Bot(name).Limited()
		r.Bots[name] = b
	}
	return r
}

// gaps returns the newest gaps in the replicated state.
func (h *History) gaps() (out []api.Happening) {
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

// gapHappening describes a gap, which is a record that events may be lost. The gap of a worker or a proxy client
// belongs to no shard.
func gapHappening(bot string, g fsm.GapRecord) api.Happening {
	out := api.Happening{
		ID: fmt.Sprintf("gap/%s/%d/%d/%d", bot, g.Shard.Index, g.At, g.From), AtMS: g.At, Kind: api.HappenedGap,
		Bot: bot, Code: g.Kind,
	}
	if g.Kind == fsm.GapConsumer {
		out.Message = fmt.Sprintf(
			"events %d to %d were dropped from the queue before a worker or proxy client had handled them",
			g.From+1, g.To)
	} else {
		out.Shards = []int{int(g.Shard.Index)}
	}
	return out
}

// recordLocal notes what this node sees until ctx ends.
func (h *History) recordLocal(ctx context.Context) {
	h.Recorder.Started(h.Version)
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
				h.Recorder.Leads(c.Leader.ID, c.Leader.Term)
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
	read := make(map[string]uint64)
	sent := h.Bots.Usage().Requests
	for ref, s := range h.Manager.Status() {
		read[ref.Bot] += s.Read
	}
	for _, name := range h.Bots.Names() {
		totals := status.Totals{Events: read[name], Requests: sent[name]}
		_, limited := h.Bots.Bot(name).Limited()
		for _, n := range limited {
			totals.Limited += uint64(n)
		}
		h.Recorder.Count(name, totals)
	}
}

// noteWorkers records what happens to the workers. It does nothing while the node replays its log, since it would
// record old deploys as new.
func (h *History) noteWorkers() {
	if !h.State.CaughtUp() {
		return
	}
	h.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			h.Recorder.WatchWorker(s.Bot(name), s.Generation)
			h.rollbacks.Look(h.Log, s, s.Bot(name))
		}
	})
}
