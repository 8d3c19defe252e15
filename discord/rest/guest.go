package rest

import (
	"encoding/json"
	"errors"
	"time"
)

// guest is another node, as the leader sees it.
type guest struct {
	inc      uint64             // incarnation of its process
	heard    time.Time          // time of its last message
	taught   time.Time          // when it was last sent the changed buckets
	requests map[uint64]*waiter // its requests that wait here or are in flight
	invalid  int                // its invalid requests of the last ten minutes
}

// granted returns the guest's requests that may be in flight.
func (g *guest) granted() []*waiter {
	var out []*waiter
	for _, w := range g.requests {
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
	g := c.guest(from, now)
	switch {
	case c.here.closed:
		reply(nil, ErrClosed)
	case m.Ask != nil && (g == nil || m.Ask.Term != c.leader.Term):
		reply(json.Marshal(asked{Moved: true}))
	case m.Ask != nil:
		c.admit(g, m.Ask, now, reply)
	case g == nil || m.Tell.Term != c.leader.Term:
		reply(nil, errMoved)
	default:
		c.hear(from.ID, g, m.Tell, now)
		a := told{Global: c.sawGlobal, Others: c.invalidBut(from.ID)}
		if c.here.named() > m.Tell.Names {
			n := c.here.names()
			a.Names = &n
		}
		if now.Sub(g.taught) >= teachEvery {
			a.Buckets = c.here.changed(g.taught, now)
			g.taught = now
		}
		reply(json.Marshal(a))
	}
}

// guest returns the record of another process, and creates it if needed. It returns nil if this node
// doesn't lead, or if the node has a newer process.
func (c *Cluster) guest(m Member, now time.Time) *guest {
	g := c.guests[m.ID]
	switch {
	case c.role != leading || g != nil && g.inc > m.Inc:
		return nil
	case g != nil && g.inc == m.Inc:
		g.heard = now
		return g
	}
	c.guests[m.ID] = &guest{inc: m.Inc, heard: now, requests: map[uint64]*waiter{}}
	if g != nil {
		c.drop(g, now)
	}
	return c.guests[m.ID]
}

// admit puts a guest's request into the queue.
func (c *Cluster) admit(g *guest, q *ask, now time.Time, reply func([]byte, error)) {
	q.Since = now.Add(-q.Age)
	w := &waiter{limiter: c.here, req: q.Request, lane: c.here.lanes[q.Identity]}
	if q.Patience > 0 {
		w.deadline = now.Add(q.Patience)
	}
	g.requests[q.ID] = w
	w.told = func(err error) {
		var limited *RateLimitError
		switch {
		case err == nil:
			reply(json.Marshal(asked{}))
			return
		case errors.As(err, &limited):
			reply(json.Marshal(asked{Wait: limited.RetryAfter, Scope: limited.Scope}))
		default:
			reply(json.Marshal(asked{Moved: true}))
		}
		delete(g.requests, q.ID)
	}
	c.here.enter(w, now)
}

// hear applies a guest's tell.
func (c *Cluster) hear(id string, g *guest, t *tell, now time.Time) {
	g.invalid = t.Invalid
	c.noteGlobal(t.Global, now)
	if t.Known != nil {
		c.here.hear(t.Known, now)
		c.before, c.led = max(c.before, t.Known.Before), max(c.led, t.Known.Led)
		for _, f := range t.Known.Flights {
			if g.requests[f.ID] == nil {
				g.requests[f.ID] = c.here.book(f.Request, time.Time{})
			}
		}
	}
	for _, e := range t.Ends {
		if w := g.requests[e.ID]; w != nil {
			c.forget(g, e.ID, w, e.Answer, now)
		} else if e.Answer.Bucket != "" { // granted by another leader; its headers still count
			w := c.here.book(e.Request, time.Time{})
			c.here.done(w, e.Answer, now)
		}
	}
	if t.Newest > 0 {
		open := make(map[uint64]bool, len(t.Open))
		for _, id := range t.Open {
			open[id] = true
		}
		for id, w := range g.requests {
			if id <= t.Newest && !open[id] { // the report of its end was lost
				c.forget(g, id, w, Answer{Fate: Lost}, now)
			}
		}
	}
	if t.Known != nil && c.missing[id] {
		delete(c.missing, id)
		c.lower(now)
	}
}

// forget ends a guest's request.
func (c *Cluster) forget(g *guest, id uint64, w *waiter, a Answer, now time.Time) {
	delete(g.requests, id)
	if w.stage == settled {
		c.here.done(w, a, now)
		return
	}
	c.here.withdraw(w, now)
	w.settle(errMoved)
}

// dismiss drops the guests that gone selects, with their requests. A guest that was only silent counts for
// itself or asks again.
func (c *Cluster) dismiss(gone func(string, *guest) bool, now time.Time) {
	for id, g := range c.guests {
		if gone(id, g) {
			delete(c.guests, id)
			c.drop(g, now)
		}
	}
}

// drop ends all requests of a process that is gone. Those that it has sent may still reach Discord.
func (c *Cluster) drop(g *guest, now time.Time) {
	for id, w := range g.requests {
		if w.stage != settled {
			c.forget(g, id, w, Answer{}, now)
		}
	}
	for id, w := range g.requests {
		c.forget(g, id, w, Answer{Fate: Lost, orphan: true}, now)
	}
}

// invalidBut returns the invalid requests of all nodes but one.
func (c *Cluster) invalidBut(id string) int {
	sum := 0
	if c.invalid != nil && id != "" {
		sum = c.invalid(time.Now())
	}
	for other, g := range c.guests {
		if other != id {
			sum += g.invalid
		}
	}
	return sum
}
