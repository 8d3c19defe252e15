package model

import (
	"strconv"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// run is a protocol.Run that is under way, as the dispatcher of package shard has it.
type run struct {
	run       *protocol.Run
	cancelled bool
	gen       uint64 // the generation in which the entry was read
	tries     int
}

// handlersOf lists the handlers of a version of the bot's program. Version 0 has the handlers that all versions share.
// Every second of the other versions has one more handler.
func handlersOf(version uint64) (list []fsm.Interest) {
	for _, event := range []string{
		discord.EventReady, discord.EventResumed, discord.EventGuildCreate, discord.EventGuildDelete,
		discord.EventMessageCreate, discord.EventMessageUpdate,
	} {
		in := fsm.Interest{Type: event, Handlers: []string{"h"}}
		if event == discord.EventMessageUpdate {
			in.Handlers = append(in.Handlers, "i")
		}
		if event == discord.EventMessageCreate && version%2 == 1 {
			in.Handlers = append(in.Handlers, "odd")
		}
		list = append(list, in)
	}
	list = append(list, fsm.Interest{Type: fsm.EventTick, Handlers: []string{tickName}})
	return list
}

// has reports whether this process's program has a handler.
func (n *node) has(handler string) bool { return handler != "odd" || n.ref.Inc%2 == 1 }

func (n *node) cancel(runs []*protocol.Run) {
	for _, t := range runs {
		if x := n.runs[t]; x != nil {
			x.cancelled = true
		}
	}
}

// dispatch starts the runs that may start. It does nothing unless the node is fresh: a leader has answered it recently.
func (n *node) dispatch() {
	if n.local() >= n.freshUntil && !n.s.knobs.Stale {
		return
	}
	gen := n.generation()
	if gen != n.lanes.Generation() {
		n.resetLanes()
	}
	var yields []*fsm.Yield
	n.view(func(s *fsm.State, _ *fsm.Bot) { yields = n.lanes.Yields(n.local(), s) })
	for _, y := range yields {
		n.acknowledge(y.Shard, y.Pos, gen, y)
	}
	start, record := n.lanes.Next(n.local())
	for _, f := range record {
		n.acknowledge(f.Shard, f.Pos, gen, f)
	}
	for _, t := range start {
		x := &run{run: t, gen: gen}
		n.runs[t] = x
		n.s.oracle.started(n, x)
		n.handle(x)
	}
	if at, ok := n.lanes.Deadline(); ok {
		n.s.on(n, max(at-n.local(), 0)+time.Millisecond, n.dispatch)
	}
}

// handle runs the run's handler.
func (n *node) handle(x *run) {
	t := x.run
	if !n.has(t.Handler) {
		n.fail(x, "no such handler", 1)
		return
	}
	useKV := n.s.chance(n.s.knobs.KVRate)
	var read fsm.KVRead
	var value int
	if useKV {
		read, value = n.readCounter(t.Entry)
	}
	limit := n.s.knobs.Run
	if !n.s.faults {
		limit = min(limit, 4*time.Millisecond) // so that the backlog drains
	}
	takes := n.s.between(time.Millisecond, limit)
	if n.s.fault(n.s.knobs.FailRate) {
		takes += n.s.knobs.SlowAfter
	}
	n.s.on(n, takes, func() {
		switch {
		case n.s.fault(n.s.knobs.FailRate / 2):
			n.abandon(x)
		case x.cancelled:
			n.reportRun(x, (*protocol.Lanes).Interrupted)
		case n.s.fault(n.s.knobs.FailRate):
			n.fail(x, "failed", 0)
		case n.s.fault(n.s.knobs.FailRate):
			n.s.oracle.excuse(n, x)
			n.reportRun(x, func(l *protocol.Lanes, t *protocol.Run) { l.Postponed(t, n.local()+100*time.Millisecond) })
		default:
			done := &fsm.Done{Bot: botName, Shard: t.Entry.Shard, Pos: t.Entry.Pos, Handler: t.Handler, Runner: n.ref}
			if !useKV {
				n.acknowledge(t.Entry.Shard, t.Entry.Pos, x.gen, done)
				n.s.oracle.notePlainAck(n, x)
				n.reportRun(x, n.passed)
				return
			}
			done.Reads = []fsm.KVRead{read}
			done.Writes = []fsm.KVChange{{Key: read.Key, Value: []byte(strconv.Itoa(value + 1))}}
			n.commitDone(x, done)
		}
	})
}

// abandon gives up a handler that returns much later.
func (n *node) abandon(x *run) {
	x.run.Hangs = true
	n.fail(x, "hangs", 0)
	n.s.on(n, n.s.between(time.Millisecond, 3*time.Second), func() {
		n.lanes.Returned(x.run)
		n.dispatch()
	})
}

// passed ends a run whose acknowledgement is on its way.
func (n *node) passed(l *protocol.Lanes, t *protocol.Run) {
	if n.s.knobs.Again {
		l.Interrupted(t)
		return
	}
	l.Passed(t)
}

// fail ends a run whose handler has failed.
func (n *node) fail(x *run, why string, limit uint32) {
	most := limit
	n.view(func(_ *fsm.State, b *fsm.Bot) {
		if most == 0 {
			most = uint32(b.Config.MaxAttempts)
		}
	})
	n.reportRun(x, func(l *protocol.Lanes, t *protocol.Run) {
		l.Failed(t, fsm.HandlerError{Handler: t.Handler, Err: why, Limit: limit},
			most > 0 && t.Attempt >= most, n.local()+100*time.Millisecond)
	})
}

// readCounter reads the counter that all handlers of a shard share.
func (n *node) readCounter(e *fsm.Entry) (read fsm.KVRead, value int) {
	read.Key = "counter-" + strconv.Itoa(int(e.Shard.Index))
	n.view(func(_ *fsm.State, b *fsm.Bot) {
		item, _ := b.KVGet(read.Key)
		read.Version = item.Version
		value, _ = strconv.Atoi(string(item.Value))
	})
	return read, value
}

// commitDone proposes an acknowledgement with writes until its outcome is known.
func (n *node) commitDone(x *run, done *fsm.Done) {
	n.propose(done, x.gen, func(r fsm.Result, unknown bool) {
		switch {
		case unknown && !x.cancelled:
			n.s.on(n, n.s.timing.Retry, func() { n.commitDone(x, done) })
		case x.cancelled:
			n.reportRun(x, (*protocol.Lanes).Interrupted)
		case r.Code == fsm.OK || r.Code == fsm.Old:
			n.reportRun(x, func(l *protocol.Lanes, t *protocol.Run) { l.Settled(t, false) })
		case r.Code == fsm.Conflict && x.tries < 20:
			x.tries++
			n.s.stats.Conflicts++
			n.handle(x)
		case r.Code == fsm.Conflict:
			n.s.oracle.excuse(n, x)
			n.reportRun(x, func(l *protocol.Lanes, t *protocol.Run) { l.Postponed(t, n.local()+100*time.Millisecond) })
		default:
			n.reportRun(x, func(l *protocol.Lanes, t *protocol.Run) { l.Settled(t, true) })
		}
	})
}

// acknowledge proposes cmd again and again, until the outcome is known or the entry has another runner.
func (n *node) acknowledge(k fsm.ShardKey, pos, gen uint64, cmd fsm.Command) {
	n.propose(cmd, gen, func(_ fsm.Result, unknown bool) {
		if !unknown {
			return
		}
		n.s.on(n, n.s.timing.Retry, func() {
			n.view(func(_ *fsm.State, b *fsm.Bot) {
				if now, ok := b.Entry(k, pos); ok && now.Runner == n.ref {
					n.acknowledge(k, pos, gen, cmd)
				}
			})
		})
	})
}

// reportRun tells the lanes how a run has ended.
func (n *node) reportRun(x *run, tell func(*protocol.Lanes, *protocol.Run)) {
	delete(n.runs, x.run)
	n.s.oracle.ended(n, x)
	tell(n.lanes, x.run)
	n.dispatch()
}
