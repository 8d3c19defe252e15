package interactions

import (
	"sync"
	"time"
)

// Deferrals defers interactions whose handlers haven't answered in time. A deferral outlasts the handler's run that
// planned it, so that it also covers the wait for a retry. The zero value is ready, and safe for concurrent use.
type Deferrals struct {
	// Excused, if set, returns how much of the time since a moment doesn't count toward a wait. Tests use it to
	// discount stalls of the machine.
	Excused func(since time.Time) time.Duration

	mu     sync.Mutex // guards what follows, and the fields of each deferral
	all    map[uint64]*deferral
	closed bool
}

// deferral is the deferral of one interaction. It is only planned until its timer fires. If Discord then accepts it,
// the record is kept until the interaction's token expires.
type deferral struct {
	timer      *time.Timer
	since, due time.Time // when the wait began, and when it ends
	send       func() (accepted bool)
	done       chan struct{} // nil until send is called; closed when send has returned
	accepted   bool
	isOwed     bool // see Owe
}

// Plan arranges for send to be called after wait, unless Cancel comes first. If the interaction has a plan already,
// send replaces that plan's function, and the earlier of the two times holds. Plan returns true if it comes too late,
// because a deferral has already been sent.
func (d *Deferrals) Plan(id uint64, wait time.Duration, send func() (accepted bool)) (sent bool) {
	return d.plan(id, wait, send, false)
}

// Owe is Plan for a deferral that has to be sent even if the node stops first: see Flush.
func (d *Deferrals) Owe(id uint64, wait time.Duration, send func() (accepted bool)) {
	d.plan(id, wait, send, true)
}

func (d *Deferrals) plan(id uint64, wait time.Duration, send func() (accepted bool), isOwed bool) (sent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	due := time.Now().Add(wait)
	x := d.all[id]
	switch {
	case x == nil:
		x = &deferral{since: time.Now(), due: due, send: send}
		x.timer = time.AfterFunc(wait, func() { d.fire(id, x) })
		if d.all == nil {
			d.all = make(map[uint64]*deferral)
		}
		d.all[id] = x
	case x.done != nil:
		return true
	case due.Before(x.due):
		x.since = time.Now()
		x.due = due
		x.send = send
		x.timer.Reset(wait)
	default:
		x.send = send
	}
	x.isOwed = isOwed
	return false
}

func (d *Deferrals) fire(id uint64, x *deferral) {
	d.mu.Lock()
	if d.all[id] != x || x.done != nil || d.prolong(x) {
		d.mu.Unlock()
		return
	}
	x.done = make(chan struct{})
	d.mu.Unlock()
	d.send(id, x)
}

// send sends a deferral whose done the caller has set, and records the outcome.
func (d *Deferrals) send(id uint64, x *deferral) {
	defer close(x.done)
	accepted := x.send()

	d.mu.Lock()
	defer d.mu.Unlock()
	x.accepted = accepted
	if !accepted || d.closed {
		delete(d.all, id)
		return
	}
	x.send = nil // the function keeps the handler's run in memory
	x.timer = time.AfterFunc(TokenWindow, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.all, id)
	})
}

// prolong extends a deferral's wait by the excused time, and reports whether the wait goes on. The caller holds the
// lock.
func (d *Deferrals) prolong(x *deferral) bool {
	if d.Excused == nil {
		return false
	}
	now := time.Now()
	x.due = x.due.Add(d.Excused(x.since))
	x.since = now
	left := x.due.Sub(x.since)
	if left > 0 {
		x.timer.Reset(left)
	}
	return left > 0
}

// Cancel drops the plan for an interaction, and reports whether Discord has accepted a deferral of it. If a deferral is
// being sent, Cancel waits for the outcome.
func (d *Deferrals) Cancel(id uint64) (deferred bool) {
	d.mu.Lock()
	x := d.all[id]
	if x != nil && x.done == nil {
		x.timer.Stop()
		delete(d.all, id)
		x = nil
	}
	d.mu.Unlock()
	if x == nil {
		return false
	}
	<-x.done
	return x.accepted
}

// Flush sends the deferrals of Owe at once. It waits for their outcomes, but not longer than Discord would.
func (d *Deferrals) Flush() {
	limit := time.After(AnswerWindow)
	for _, done := range d.sendOwed() {
		select {
		case <-done:
		case <-limit:
			return
		}
	}
}

// sendOwed begins to send the owed deferrals that are only planned, and returns the done of all owed ones.
func (d *Deferrals) sendOwed() (done []<-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, x := range d.all {
		if !x.isOwed {
			continue
		}
		if x.done == nil {
			x.timer.Stop()
			x.done = make(chan struct{})
			go d.send(id, x)
		}
		done = append(done, x.done)
	}
	return done
}

// Close drops all plans, and takes no new ones.
func (d *Deferrals) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, x := range d.all {
		x.timer.Stop()
	}
	d.all = nil
	d.closed = true
}
