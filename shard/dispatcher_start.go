package shard

import (
	"runtime"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// startAtOnce is how many runs of timers begin before startTimers yields the processor to other goroutines.
const startAtOnce = 8

// start finds executors, the goroutines that execute runs. The run of an interaction gets an executor of its own at
// once. So does the run of a timer, except that a timer for which no person waits first goes to startTimers, which
// starts a few at a time. The runs of other events go through the run queue.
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
		case e.Type == fsm.EventTimer, e.Type == discord.EventInteractionCreate:
			d.execute(x)
		default:
			events = append(events, x)
		}
	}
	d.queue.add(events)
}

// startTimers begins the runs of timers as fast as the processors have time for them. Thousands may be due at one
// moment. If all were ready to run at once, each step of a person's event, and of Raft, would wait behind them.
func (d *dispatcher) startTimers() {
	for {
		select {
		case <-d.m.ctx.Done():
			return
		case <-d.timers.wake:
		}
		for i, x := range d.timers.take() {
			if i%startAtOnce == startAtOnce-1 {
				runtime.Gosched()
			}
			d.startQueued(x)
		}
	}
}

// startQueued begins a run that start has left to startTimers, unless the run has been begun already. If this node may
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
