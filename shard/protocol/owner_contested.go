package protocol

import "time"

// contest counts the connections that ended soon after they had resumed a session. Discord gives a session to
// whoever resumed it last. So two clusters that have the same session take it from each other, and since each RESUME
// succeeds, the backoff for failed connections never grows.
type contest struct {
	gen, epoch uint64
	sid        string
	losses     int           // how many such connections there were in a row
	wait       time.Duration // the wait after the last loss
	until      Time          // the session counts as contested before this time
}

// freeLosses is how many such losses in a row are followed by no wait. A bad network or a restart at Discord causes
// a few.
const freeLosses = 8

// recordInterruption records that Discord or the network ends the connection of a session that can be resumed. It
// returns the least wait before the next dial.
func (o *Owner) recordInterruption(now Time) time.Duration {
	c := &o.conn
	k := &o.contest
	if c.phase != Live {
		return 0 // Owner.failures counts such a connection
	}
	if !o.contestIsCurrent() {
		*k = contest{gen: o.view.Generation, epoch: o.view.Epoch, sid: o.view.SID}
	}
	// The count starts again if the connection has lasted longer than a rival would have let it. A rival cluster with
	// these same rules waits about as long as this owner did before it takes the session back. If the rival waits much
	// longer, this owner goes back to dialling without a wait, and so keeps the session most of the time.
	if now > c.since+2*o.Timing.Fresh+2*k.wait {
		k.losses = 0
		k.wait = 0
	}
	k.losses++
	if k.losses > freeLosses {
		k.wait = o.waitAfter(k.losses - freeLosses)
	}
	if k.losses > freeLosses && now >= k.until {
		o.emit(Contested{})
	}
	if k.losses > freeLosses || now < k.until {
		k.until = now + 2*o.Timing.BackoffMax // the rival's longest wait ends well before
	}
	return k.wait
}

// contestIsCurrent reports whether the count is of the present session and ownership. A take-over or a new session
// starts without a wait.
func (o *Owner) contestIsCurrent() bool {
	k := &o.contest
	return k.gen == o.view.Generation && k.epoch == o.view.Epoch && k.sid == o.view.SID
}

// Contested reports whether the session is lost again and again right after it was resumed.
func (o *Owner) Contested(now Time) bool { return o.contestIsCurrent() && now < o.contest.until }
