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
	ended bool // once at least: if it is left, it has stepped aside
}

func (o *oracle) lastRunOf(n *node, gen, pos uint64, handler string) lastRunKey {
	return lastRunKey{gen, pos, handler, n.ref}
}

// ended notes the end of a run, however it came.
func (o *oracle) ended(n *node, x *run) {
	key := o.lastRunOf(n, x.gen, x.run.Entry.Pos, x.run.Handler)
	o.spells[key] = lastRun{began: o.spells[key].began, ended: true}
}

// judgeOrder: messages of one channel begin one after the other (I12).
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
	o.spells[key] = lastRun{began: o.s.now, runs: true, ended: o.spells[key].ended}
}

// holds says why a run has to wait for a handler of an entry.
func (o *oracle) holds(n *node, x *run, p *fsm.Entry, handler string) (why string) {
	t := x.run
	before, began := o.spells[o.lastRunOf(n, x.gen, p.Pos, handler)]
	switch {
	case o.s.knobs.Order != protocol.OrderUsual:
		switch {
		case before.runs:
			return "is under way"
		case p.Pos < t.Entry.Pos && p.Retries == 0 && !o.acked[o.ackOfEntry(n, x.gen, p, handler)]:
			return "is left"
		}
	case p.Pos >= t.Entry.Pos || handler != t.Handler || p.Runner != n.ref || p.Attempts+p.Retries > 0:
		// Others wait for it, too, but not if the handler has ever been slow.
	case o.spells[o.lastRunOf(n, x.gen, t.Entry.Pos, handler)].ended:
		// It is tried again.
	case !began:
		return "hasn't begun"
	case !before.ended && o.s.now-before.began < o.s.knobs.SlowAfter:
		return "is under way"
	}
	return ""
}
