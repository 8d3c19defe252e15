package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/worker/link"
)

func TestOnlyAwaitedBeginningsCostAMessage(t *testing.T) {
	const waiting, inTime = 3, 5
	for notes, want := range map[bool]int{true: waiting, false: waiting + inTime} {
		r := newOutage(runsOnce)
		r.addonConfirms = true
		for range waiting {
			r.say()
		}
		p := r.login(link.Message{}, time.Millisecond)
		if notes {
			p.copy.Handle(nil, link.Message{Op: link.OpNoting})
		}
		for range inTime {
			p.pass(time.Second)
			p.say()
		}
		p.pass(time.Second)
		if p.confirms != want || len(p.began) != waiting+inTime {
			t.Errorf("with notes %t: %d of %d events were to be confirmed", notes, p.confirms, len(p.began))
		}
	}
}

func TestNotedEventsDontRunAgain(t *testing.T) {
	r := newOutage(runsOnce)
	r.addonConfirms = true
	p := r.login(link.Message{}, time.Hour)
	p.copy.Handle(nil, link.Message{Op: link.OpNoting})
	p.pass(time.Second)
	for range 3 {
		p.say()
	}
	p.pass(100 * time.Millisecond)
	p.copy.Handle(nil, link.Message{Op: link.OpDone, Began: []uint64{1}})
	p.copy.NoteBegun([]uint64{2, 99})
	p.copy.NoteEndOfLink(nil)
	p.copy.DropLink(nil)
	p.run(time.Second)
	if got := p.copy.life.verdict.lastRuns; !slices.Equal(got, []uint64{1, 2}) {
		t.Errorf("the events %v don't run again", got)
	}
}

func TestBegunFileHasRoomForAllOpenEvents(t *testing.T) {
	if link.BegunSlots < 2*maxOpen {
		t.Error("an event's slot may be used again before the node knows that the event has begun")
	}
}
