package botnodetest

import "time"

// Wait waits until cond returns true. what describes the condition in the failure message.
func (c *Cluster) Wait(what string, cond func() bool) {
	c.t.Helper()
	if !c.within(cond) {
		c.fail("waiting until %s: not within %v", what, c.o.timeout)
	}
}

// within reports whether cond becomes true before the timeout.
func (c *Cluster) within(cond func() bool) bool {
	for end := time.Now().Add(c.o.timeout); !cond(); {
		if time.Now().After(end) {
			return false
		}
		<-time.After(time.Millisecond)
	}
	return true
}

// grace is how many milliseconds to keep waiting after everything has been handled: a goroutine that a handler left
// running may still answer. They are counted, not read from the clock, so that a stall doesn't use them up.
const grace = 250

// await waits for cond like within, but gives up once the bot has nothing left to do. It reports whether it did.
func (c *Cluster) await(cond func() bool) (idle bool) {
	settled := 0
	c.within(func() bool {
		if settled++; c.lab.Settled() != nil {
			settled = 0
		}
		met := cond()
		idle = !met && settled > grace
		return met || idle
	})
	return idle
}
