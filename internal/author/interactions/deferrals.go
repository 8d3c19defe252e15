package interactions

import (
	"sync"
	"time"
)

// Deferrals defers interactions whose handlers haven't answered in time. A deferral outlasts the handler's run that
// planned it, so that it also covers the wait for a retry. The zero value is ready, and safe for concurrent use.
type Deferrals struct {
	// Excused, if set, returns how much of the time since a moment doesn't count towards a wait.
	Excused func(since time.Time) time.Duration

	mu     sync.Mutex // guards what follows, and the fields of each deferral
	all    map[uint64]*deferral
	closed bool
}

// deferral is planned until its timer fires. If Discord accepts it, it is kept until the token expires.
type deferral struct {
	timer      *time.Timer
	since, due time.Time // of the wait
	send       func() (accepted bool)
	done       chan struct{} // nil until send is called; closed when send has returned
	accepted   bool
}

// Plan has send called after a wait, unless Cancel comes first. If the interaction has a plan already, send replaces
// its function, and the earlier time holds. Plan reports whether it is too late for that: a deferral has been sent.
func (d *Deferrals) Plan(id uint64, wait time.Duration, send func() (accepted bool)) (sent bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	due := time.Now().Add(wait)
	x := d.all[id]
	switch {
	case d.closed:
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
	return false
}

func (d *Deferrals) fire(id uint64, x *deferral) {
	d.mu.Lock()
	if d.all[id] != x || x.done != nil || d.prolong(x) {
		d.mu.Unlock()
		return
	}
	x.done = make(chan struct{})
	defer close(x.done)
	d.mu.Unlock()

	accepted := x.send()

	d.mu.Lock()
	defer d.mu.Unlock()
	x.accepted = accepted
	if !accepted || d.closed {
		delete(d.all, id)
		return
	}
	x.send = nil // it holds the handler's run
	x.timer = time.AfterFunc(TokenWindow, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.all, id)
	})
}

// prolong adds the excused time to a wait, and reports whether it goes on. The caller holds the lock.
func (d *Deferrals) prolong(x *deferral) bool {
	if d.Excused == nil {
		return false
	}
	x.since, x.due = time.Now(), x.due.Add(d.Excused(x.since))
	left := x.due.Sub(x.since)
	if left > 0 {
		x.timer.Reset(left)
	}
	return left > 0
}

// Cancel drops the plan for an interaction, and reports whether Discord has accepted a deferral of it. It waits for
// one that is being sent.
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
