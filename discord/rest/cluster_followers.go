package rest

import (
	"encoding/json"
	"errors"
	"time"
)

// follower is another node, as the leader sees it.
type follower struct {
	inc           uint64             // its Member.Inc, which tells the processes of one node apart
	heardAt       time.Time          // time of its last message
	bucketsSentAt time.Time          // when it was last sent the changed buckets
	requests      map[uint64]*waiter // its requests that wait here or are in flight
	invalid       int                // how many invalid requests (401, 403, 429) it has sent in the last ten minutes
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

// Handle handles a message from the limiter of another process. Only the leader can serve such messages. reply is
// called once, either before Handle returns or later, and must not block.
func (c *Cluster) Handle(from Member, msg []byte, reply func([]byte, error)) {
	var m message
	if err := json.Unmarshal(msg, &m); err != nil || !m.valid() {
		reply(nil, errMessage)
		return
	}
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	now := time.Now()
	f := c.follower(from, now)
	isForThisLeader := func(term uint64) bool { return f != nil && term == c.leader.Term }
	switch {
	case c.local.closed:
		reply(nil, ErrClosed)
	case m.Ask != nil && !isForThisLeader(m.Ask.Term):
		reply(json.Marshal(acquireResponse{Moved: true}))
	case m.Ask != nil:
		c.admit(f, m.Ask, now, reply)
	case !isForThisLeader(m.Tell.Term):
		reply(nil, errMoved)
	default:
		c.applyUpdate(from.ID, f, m.Tell, now)
		a := updateResponse{Global: c.sawGlobal, Others: c.invalidExcept(from.ID)}
		if c.local.countNames() > m.Tell.Names {
			n := c.local.names()
			a.Names = &n
		}
		if now.Sub(f.bucketsSentAt) >= shareBucketsEvery {
			a.Buckets = c.local.changed(f.bucketsSentAt, now)
			f.bucketsSentAt = now
		}
		reply(json.Marshal(a))
	}
}

// follower returns the record of another process, and creates it if needed. It returns nil if this node
// doesn't lead, or if a newer process of m's node is known. A record of an older process is dropped.
func (c *Cluster) follower(m Member, now time.Time) *follower {
	f := c.followers[m.ID]
	knowsNewerProcess := f != nil && f.inc > m.Inc
	switch {
	case c.role != leading || knowsNewerProcess:
		return nil
	case f != nil && f.inc == m.Inc:
		f.heardAt = now
		return f
	}
	c.followers[m.ID] = &follower{inc: m.Inc, heardAt: now, requests: map[uint64]*waiter{}}
	if f != nil {
		c.drop(f, now)
	}
	return c.followers[m.ID]
}

// admit puts a follower's request into its bucket's queue. reply is called when the request is granted or fails.
func (c *Cluster) admit(f *follower, q *acquireRequest, now time.Time, reply func([]byte, error)) {
	q.Since = now.Add(-q.Age)
	w := &waiter{limiter: c.local, req: q.Request, lane: c.local.lanes[q.Identity]}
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
	c.local.enter(w, now)
}

// applyUpdate takes in what the follower with this id has reported: its ended requests, its open requests, and after a
// change of the leader all that it knows.
func (c *Cluster) applyUpdate(id string, f *follower, t *updateRequest, now time.Time) {
	f.invalid = t.Invalid
	c.noteGlobal(t.Global, now)
	if t.Known != nil {
		c.local.mergeReport(t.Known, now)
		c.previousTerm = max(c.previousTerm, t.Known.Before)
		c.handedOnTerm = max(c.handedOnTerm, t.Known.Led)
		for _, flight := range t.Known.Flights {
			if f.requests[flight.ID] == nil {
				f.requests[flight.ID] = c.local.countRemote(flight.Request, time.Time{})
			}
		}
	}
	for _, e := range t.Ends {
		if w := f.requests[e.ID]; w != nil {
			c.forget(f, e.ID, w, e.Answer, now)
		} else if e.Answer.Bucket != "" { // another leader has granted the request, but its headers still count
			w := c.local.countRemote(e.Request, time.Time{})
			c.local.done(w, e.Answer, now)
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

// forget ends a follower's request: one in flight with the answer a, and one that still waits with errMoved.
func (c *Cluster) forget(f *follower, id uint64, w *waiter, a Answer, now time.Time) {
	delete(f.requests, id)
	if w.stage == settled {
		c.local.done(w, a, now)
		return
	}
	c.local.withdraw(w, now)
	w.settle(errMoved)
}

// dropFollowers drops the followers for which gone returns true, with their requests. If such a follower was only
// silent, it counts for itself, or asks again.
func (c *Cluster) dropFollowers(gone func(string, *follower) bool, now time.Time) {
	for id, f := range c.followers {
		if gone(id, f) {
			delete(c.followers, id)
			c.drop(f, now)
		}
	}
}

// drop ends all requests of a process that is gone. It ends the waiting requests first. Otherwise one of them could be
// granted the slot that the end of another request frees. The requests in flight count as lost, since they may still
// reach Discord.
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

// invalidExcept returns how many invalid requests all nodes except the one with this id have sent. The id "" stands for
// this node.
func (c *Cluster) invalidExcept(id string) int {
	sum := 0
	if c.ownInvalid != nil && id != "" {
		sum = c.ownInvalid(time.Now())
	}
	for other, f := range c.followers {
		if other != id {
			sum += f.invalid
		}
	}
	return sum
}
