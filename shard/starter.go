package shard

import (
	"runtime"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// startAtOnce is how many timers' turns begin before the goroutines that are ready get the processors.
const startAtOnce = 8

// start begins a turn, or leaves it to startTimers if it is a timer's for which nobody waits.
func (d *dispatcher) start(x *execution) {
	e := x.turn.Entry
	if e.Type == fsm.EventTimer && !e.Alone && !x.turn.Hurried && !d.m.urgent(e) {
		x.queued.Store(true)
		d.timers.push(x)
		return
	}
	d.execute(x)
}

// startTimers begins the turns of timers as fast as the processors have time for them. Thousands may be due at one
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

// startQueued begins a turn that start has left for later, unless that has happened. It gives the turn back if this
// node may no longer run it.
func (d *dispatcher) startQueued(x *execution) {
	switch {
	case !x.queued.Swap(false):
	case x.gate() == nil:
		d.execute(x)
	default:
		x.cancel(nil)
		x.end(func(l *protocol.Lanes, _ protocol.Time) { l.Again(x.turn) })
	}
}
