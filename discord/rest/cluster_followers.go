package rest

import (
	"encoding/json"
	"errors"
	"time"
)

// follower is another node, as the leader sees it.
type follower struct {
	inc      uint64             // incarnation of its process
	heard    time.Time          // time of its last message
	taught   time.Time          // when it was last sent the changed buckets
	requests map[uint64]*waiter // its requests that wait here or are in flight
	invalid  int                // its invalid requests of the last ten minutes
}

// granted returns the follower's requests that may be in flight.
func (f *follower) granted() []*waiter {
	var out []*waiter
	for _, w := range f.requests {
		if w.stage == settled {
			out = append(out, w)
		}
	}
	return out
}

// Handle handles a message from another process's limiter. reply is called once, at once or later, and must not block.
func (c *Cluster) Handle(from Member, msg []byte, reply func([]byte, error)) {
	var m message
	if err := json.Unmarshal(msg, &m); err != nil || !m.valid() {
		reply(nil, errMessage)
		return
	}
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	now := time.Now()
	f := c.follower(from, now)
	switch {
	case c.here.closed:
		reply(nil, ErrClosed)
	case m.Ask != nil && (f == nil || m.Ask.Term != c.leader.Term):
		reply(json.Marshal(acquireResponse{Moved: true}))
	case m.Ask != nil:
		c.admit(f, m.Ask, now, reply)
	case f == nil || m.Tell.Term != c.leader.Term:
		reply(nil, errMoved)
	default:
		c.applyUpdate(from.ID, f, m.Tell, now)
		a := updateResponse{Global: c.sawGlobal, Others: c.invalidExcept(from.ID)}
		if c.here.named() > m.Tell.Names {
			n := c.here.names()
			a.Names = &n
		}
		if now.Sub(f.taught) >= shareBucketsEvery {
			a.Buckets = c.here.changed(f.taught, now)
			f.taught = now
		}
		reply(json.Marshal(a))
	}
}

// follower returns the record of another process, and creates it if needed. It returns nil if this node
// doesn't lead, or if the node has a newer process.
func (c *Cluster) follower(m Member, now time.Time) *follower {
	f := c.followers[m.ID]
	switch {
	case c.role != leading || f != nil && f.inc > m.Inc:
		return nil
	case f != nil && f.inc == m.Inc:
		f.heard = now
		return f
	}
	c.followers[m.ID] = &follower{inc: m.Inc, heard: now, requests: map[uint64]*waiter{}}
	if f != nil {
		c.drop(f, now)
	}
	return c.followers[m.ID]
}

// admit puts a follower's request into the queue.
func (c *Cluster) admit(f *follower, q *acquireRequest, now time.Time, reply func([]byte, error)) {
	q.Since = now.Add(-q.Age)
	w := &waiter{limiter: c.here, req: q.Request, lane: c.here.lanes[q.Identity]}
	if q.Patience > 0 {
		w.deadline = now.Add(q.Patience)
	}
	f.requests[q.ID] = w
	w.onSettled = func(err error) {
		var limited *RateLimitError
		switch {
		case err == nil:
			reply(json.Marshal(acquireResponse{}))
			return
		case errors.As(err, &limited):
			reply(json.Marshal(acquireResponse{Wait: limited.RetryAfter, Scope: limited.Scope}))
		default:
			reply(json.Marshal(acquireResponse{Moved: true}))
		}
		delete(f.requests, q.ID)
	}
	c.here.enter(w, now)
}

// applyUpdate applies a follower's update.
func (c *Cluster) applyUpdate(id string, f *follower, t *updateRequest, now time.Time) {
	f.invalid = t.Invalid
	c.noteGlobal(t.Global, now)
	if t.Known != nil {
		c.here.mergeReport(t.Known, now)
		c.before = max(c.before, t.Known.Before)
		c.led = max(c.led, t.Known.Led)
		for _, flight := range t.Known.Flights {
			if f.requests[flight.ID] == nil {
				f.requests[flight.ID] = c.here.countRemote(flight.Request, time.Time{})
			}
		}
	}
	for _, e := range t.Ends {
		if w := f.requests[e.ID]; w != nil {
			c.forget(f, e.ID, w, e.Answer, now)
		} else if e.Answer.Bucket != "" { // granted by another leader; its headers still count
			w := c.here.countRemote(e.Request, time.Time{})
			c.here.done(w, e.Answer, now)
		}
	}
	if t.Newest > 0 {
		open := make(map[uint64]bool, len(t.Open))
		for _, id := range t.Open {
			open[id] = true
		}
		for id, w := range f.requests {
			if id <= t.Newest && !open[id] { // the report of its end was lost
				c.forget(f, id, w, Answer{Fate: Lost}, now)
			}
		}
	}
	if t.Known != nil && c.missing[id] {
		delete(c.missing, id)
		c.maybeLiftBarrier(now)
	}
}

// forget ends a follower's request.
func (c *Cluster) forget(f *follower, id uint64, w *waiter, a Answer, now time.Time) {
	delete(f.requests, id)
	if w.stage == settled {
		c.here.done(w, a, now)
		return
	}
	c.here.withdraw(w, now)
	w.settle(errMoved)
}

// dropFollowers drops the followers that gone selects, with their requests. A follower that was only silent counts for
// itself or asks again.
func (c *Cluster) dropFollowers(gone func(string, *follower) bool, now time.Time) {
	for id, f := range c.followers {
		if gone(id, f) {
			delete(c.followers, id)
			c.drop(f, now)
		}
	}
}

// drop ends all requests of a process that is gone. Those that it has sent may still reach Discord.
func (c *Cluster) drop(f *follower, now time.Time) {
	for id, w := range f.requests {
		if w.stage != settled {
			c.forget(f, id, w, Answer{}, now)
		}
	}
	for id, w := range f.requests {
		c.forget(f, id, w, Answer{Fate: Lost, orphan: true}, now)
	}
}

// invalidExcept returns the invalid requests of all nodes but one.
func (c *Cluster) invalidExcept(id string) int {
	sum := 0
	if c.invalid != nil && id != "" {
		sum = c.invalid(time.Now())
	}
	for other, f := range c.followers {
		if other != id {
			sum += f.invalid
		}
	}
	return sum
}
