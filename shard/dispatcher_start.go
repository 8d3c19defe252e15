package shard

import (
	"runtime"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// timersAtOnce is how many runs of timers begin before other goroutines get the processor.
const timersAtOnce = 8

// start finds executors, the goroutines that execute runs. The run of an interaction or a timer gets an executor of its
// own at once. But an interaction of a crowded guild, and a timer for which no person waits, first go to startPaced.
// The runs of other events go through the run queue.
func (d *dispatcher) start(runs []*execution) {
	events := runs[:0]
	for _, x := range runs {
		e := x.run.Entry
		if n := len(events); n > 0 && events[n-1].run.Entry == e {
			events[n-1].sibling = x
			x.urgent = events[n-1].urgent
		} else {
			x.urgent = d.m.urgent(e)
		}
		switch {
		case e.Type == fsm.EventTimer && !e.Alone && !x.run.Promoted && !x.urgent:
			x.queued.Store(true)
			d.timers.push(x)
		case x.run.Crowded && !e.Alone:
			x.queued.Store(true)
			d.crowds.push(x)
		case e.Type == fsm.EventTimer, e.Type == discord.EventInteractionCreate:
			d.execute(x)
		default:
			events = append(events, x)
		}
	}
	d.queue.add(events)
}

// startPaced begins runs as fast as the processors have time for them: it yields after every atOnce of them. Thousands
// may come at one moment. If all were ready to run at once, each step of another event, and of Raft, would wait behind
// them.
func (d *dispatcher) startPaced(runs *mailbox[*execution], atOnce int) {
	for {
		select {
		case <-d.m.ctx.Done():
			return
		case <-runs.wake:
		}
		for i, x := range runs.take() {
			if i > 0 && i%atOnce == 0 {
				runtime.Gosched()
			}
			d.startQueued(x)
		}
	}
}

// startQueued begins a run that start has left to startPaced, unless the run has been begun already. If this node may
// no longer execute the run, it reports the run as interrupted instead.
func (d *dispatcher) startQueued(x *execution) {
	if !x.queued.Swap(false) {
		return
	}
	if x.gate() != nil {
		x.cancel(nil)
		x.report(func(l *protocol.Lanes, _ protocol.Time) { l.Interrupted(x.run) })
		return
	}
	d.execute(x)
}
