package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// The status reports the events that the cluster hasn't recorded as read. So each case must leave one.
func TestEachWaitIsNamed(t *testing.T) {
	block := func(d time.Duration) func(*rig) {
		return func(r *rig) {
			r.login(link.Message{}, 0)
			r.say()
			r.run(d) // unlike pass, this reads nothing
		}
	}
	restart := &fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1}
	for want, arrange := range map[string]func(*rig){
		"the new process to start":     func(*rig) {},
		"a start that is left running": func(r *rig) { r.run(time.Minute) },
		"the program to load":          func(r *rig) { r.login(link.Message{Busy: true}, 0) },
		"too busy to read":             block(3 * time.Second),
		"event loop is blocked":        block(30 * time.Second),
		"the replay of a backlog": func(r *rig) {
			r.say()
			r.run(3 * time.Second)
			r.login(link.Message{}, time.Minute)
		},
		"a few at a time": func(r *rig) {
			for range maxYoung + 1 {
				r.say()
			}
			r.login(link.Message{}, time.Minute)
		},
		"some of its 2000 running events": func(r *rig) {
			p := r.login(link.Message{}, time.Minute)
			for range maxOpen {
				r.say()
			}
			p.pass(100 * ms)
		},
		"has logged out": func(r *rig) {
			r.login(link.Message{}, 0).copy.Handle(nil, link.Message{Op: link.OpQuit})
		},
		"the old process to finish 1 event": func(r *rig) {
			p := r.login(link.Message{}, time.Minute)
			r.say()
			p.pass(0)
			r.apply(restart)
			p.pass(0)
		},
		"the old process to exit": func(r *rig) {
			p := r.login(link.Message{}, 0)
			r.apply(restart)
			p.pass(time.Second)
		},
	} {
		r := newOutage(link.Settings{Pace: true, LoadTimeoutMS: 30_000, Reruns: link.RerunsCrash})
		arrange(r)
		r.say()
		r.run(100 * ms)
		if got := r.started[1].EventsWaitFor(); !strings.Contains(got, want) {
			t.Errorf("events wait for %q, want %q", got, want)
		}
		if last := uint64(r.seq - 1); r.worker().Read >= last {
			t.Errorf("%s: the cluster sees no event wait", want)
		}
	}
}
