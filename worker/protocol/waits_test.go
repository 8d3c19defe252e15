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

// No newer event comes here, so the replicated state has all events as read.
func TestRerunsThatWaitAreFound(t *testing.T) {
	r := newRigWith(link.Settings{Pace: true, Reruns: link.RerunsCrash})
	r.connectShard()
	p := r.login(link.Message{}, time.Hour)
	p.tick = 100 * ms
	const events = 12
	for range events {
		r.say()
		p.pass(5 * time.Second)
	}
	r.exit(p.copy)
	r.run(time.Second)
	r.began = nil
	p = r.login(link.Message{}, time.Hour)
	p.tick = 100 * ms
	oldest := func() (e *fsm.Entry) {
		r.m.View(func(_ uint64, s *fsm.State) { e = p.copy.OldestWaitingRerun(s) })
		return e
	}
	p.pass(11 * time.Second)
	if len(r.began) == events || r.worker().Read != events {
		t.Fatalf("%d events have begun again, and %d are read", len(r.began), r.worker().Read)
	}
	if e := oldest(); e == nil || e.Pos != uint64(len(r.began)+1) {
		t.Errorf("after %d events, the one that waits is %+v", len(r.began), e)
	}
	p.pass(time.Minute)
	if e := oldest(); e != nil || len(r.began) != events {
		t.Errorf("%d events run, and %+v waits", len(r.began), e)
	}
}
