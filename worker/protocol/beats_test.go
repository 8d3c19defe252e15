package protocol

import (
	"testing"
	"time"
)

// newRigThatCatchesUp returns a rig whose node has just regained contact, and needs a time to apply what it has missed.
func newRigThatCatchesUp(takes Time) *rig {
	r := newRig()
	r.serve()
	r.isCutOff = true
	r.run(time.Second)
	r.isCutOff = false
	r.syncTakes = takes
	r.run(RetryAfter)
	return r
}

func TestCopyIsResumedOnANodeWithASlowDisk(t *testing.T) {
	for _, takes := range []Time{300 * time.Millisecond, 800 * time.Millisecond, 3 * time.Second} {
		r := newRigThatCatchesUp(takes)
		r.run(takes - 2*RetryAfter)
		wasPaused := r.isPaused
		r.run(2 * RetryAfter)
		r.run(0)
		if !wasPaused || r.isPaused {
			t.Errorf("catching up takes %v: paused before its end: %t; after it: %t", takes, wasPaused, r.isPaused)
		}
	}
}

// The cluster may have replaced the copy during the break, and the node wouldn't know.
func TestCatchingUpBeginsAnewAfterABreak(t *testing.T) {
	const takes = 2 * time.Second
	loseContact := func(r *rig, d Time) {
		r.isCutOff = true
		r.run(d)
		r.isCutOff = false
	}
	for name, interrupt := range map[string]func(*rig){
		"the contact is lost":                      func(r *rig) { loseContact(r, freshFor) },
		"the contact is lost between two beats":    func(r *rig) { loseContact(r, recheckAfter/2) },
		"the node is suspended":                    func(r *rig) { r.now += freshFor },
		"the node is suspended until it has ended": func(r *rig) { r.now += takes },
	} {
		r := newRigThatCatchesUp(takes)
		interrupt(r)
		for end := r.now + takes - RetryAfter; r.now < end; r.run(RetryAfter) {
			if !r.isPaused {
				t.Fatalf("%s: the copy is resumed %v too early", name, end-r.now)
			}
		}
		r.run(time.Second)
		if r.isPaused {
			t.Errorf("%s: the copy stays paused", name)
		}
	}
}
