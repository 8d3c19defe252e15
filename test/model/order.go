package model

import (
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// lastRunKey is a handler of an entry at one process.
type lastRunKey struct {
	generation, pos uint64
	handler         string
	runner          fsm.NodeRef
}

// lastRun is the newest run of a handler at an entry.
type lastRun struct {
	began Time
	runs  bool
	ended bool // a run has ended, so a still pending entry has stepped aside for later ones
}

func (o *oracle) lastRunOf(n *node, gen, pos uint64, handler string) lastRunKey {
	return lastRunKey{gen, pos, handler, n.ref}
}

// ended notes the end of a run, however it came.
func (o *oracle) ended(n *node, x *run) {
	key := o.lastRunOf(n, x.gen, x.run.Entry.Pos, x.run.Handler)
	o.lastRuns[key] = lastRun{began: o.lastRuns[key].began, ended: true}
}

// judgeOrder checks that the messages of one channel begin one after the other (I12).
func (o *oracle) judgeOrder(n *node, x *run) {
	e := x.run.Entry
	if strings.HasPrefix(e.Type, "MESSAGE_") && x.gen == n.generation() {
		n.view(func(_ *fsm.State, b *fsm.Bot) {
			for p := range b.PendingEntries() {
				if p.Shard != e.Shard || p.Lane != e.Lane || !strings.HasPrefix(p.Type, "MESSAGE_") {
					continue
				}
				for _, h := range p.Handlers {
					if why := o.holds(n, x, p, h); why != "" {
						o.s.fail("I12", "%s starts %s of entry %d while %s of entry %d of its channel %s",
							n.ref, x.run.Handler, e.Pos, h, p.Pos, why)
					}
				}
			}
		})
	}
	key := o.lastRunOf(n, x.gen, e.Pos, x.run.Handler)
	o.lastRuns[key] = lastRun{began: o.s.now, runs: true, ended: o.lastRuns[key].ended}
}

// holds says why the run x has to wait for a handler of the pending entry p, which is of the same channel. It returns
// "" if x needn't wait.
func (o *oracle) holds(n *node, x *run, p *fsm.Entry, handler string) (why string) {
	t := x.run
	before, began := o.lastRuns[o.lastRunOf(n, x.gen, p.Pos, handler)]
	if o.s.knobs.Order != protocol.OrderUsual {
		switch {
		case before.runs:
			return "is under way"
		case p.Pos < t.Entry.Pos && p.Retries == 0 && !o.acked[o.ackOfEntry(n, x.gen, p, handler)]:
			return "is left"
		}
		return ""
	}
	// In the usual order, only an earlier first attempt of the same handler at this node is checked. Other handlers
	// wait for that attempt too, but not if its handler has ever been slow.
	if p.Pos >= t.Entry.Pos || handler != t.Handler || p.Runner != n.ref || p.Attempts+p.Retries > 0 {
		return ""
	}
	if o.lastRuns[o.lastRunOf(n, x.gen, t.Entry.Pos, handler)].ended {
		return "" // x is a retry, which has already had its turn
	}
	switch {
	case !began:
		return "hasn't begun"
	case !before.ended && o.s.now-before.began < o.s.knobs.SlowAfter:
		return "is under way"
	}
	return ""
}
