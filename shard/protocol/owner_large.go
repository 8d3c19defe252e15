package protocol

import "time"

// largeRetry is the wait before retrying an oversized proposal that is not an event, such as a READY. A program with
// a higher limit may be started meanwhile.
const largeRetry = time.Minute

// skipOversized discards an event that is too large to commit, since retrying it would block all later events. The next
// event is marked as a jump, which the state records as a gap. skipOversized reports false if the proposal in flight is
// anything but that single event.
func (o *Owner) skipOversized() bool {
	cmd := o.inflight.events()
	if cmd == nil || len(o.buf) == 0 {
		return false
	}
	first := o.buf[0]
	if len(cmd.Evs) != 1 || cmd.Evs[0].S != first.S {
		return false
	}
	o.inflight = nil
	o.discard(1)
	if len(o.buf) > 0 {
		o.buf[0].prev = first.prev
		o.buf[0].jump = true
	} else if o.conn.lastSeq == first.S { // the next event is still to be read
		o.conn.lastSeq = first.prev
		o.conn.mayJump = true
	}
	return true
}
