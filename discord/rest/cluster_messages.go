package rest

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/botnode/botnode/internal/pause"
)

const (
	// updateEvery is how often a node tells the leader which of its requests are open.
	updateEvery = time.Second
	// goneAfter is how long a node may be silent before the leader frees its slots.
	goneAfter = 2*updateEvery + updateEvery/2
	// shareBucketsEvery is the least time between two updates on changed buckets to a node.
	shareBucketsEvery = 100 * time.Millisecond
	// updateTimeout is the timeout of an update.
	updateTimeout = 2 * time.Second
	// maxEnds bounds the ended requests queued for an unreachable leader.
	maxEnds = 4096
)

// errMessage is a message that can't be read.
var errMessage = errors.New(
	"rest: can't decode a rate limiter message from another node, which may run a different version")

// message is what one limiter sends another, as JSON; exactly one field is set. Field names never change,
// and unknown ones are skipped. A message never holds a token: Request has only hashes.
type message struct {
	Ask  *acquireRequest `json:",omitempty"`
	Tell *updateRequest  `json:",omitempty"`
}

// acquireRequest asks the leader for a slot in a bucket and in the global limit.
type acquireRequest struct {
	Term     uint64
	ID       uint64
	Age      time.Duration // how long the request has waited
	Patience time.Duration `json:",omitempty"` // how much longer it may wait; 0 for no limit
	Request
}

// acquireResponse is the answer to an acquireRequest. With no field set it grants a slot.
type acquireResponse struct {
	Moved bool          `json:",omitempty"` // the node doesn't lead in this term
	Wait  time.Duration `json:",omitempty"` // the wait for a slot, which exceeds Patience
	Scope Scope         `json:",omitempty"`
}

// updateRequest is a node's update to the leader. It may arrive twice, or late.
type updateRequest struct {
	Term    uint64
	Invalid int            `json:",omitempty"`
	Ends    []endedRequest `json:",omitempty"`
	// Open lists the requests up to Newest that wait or are in flight.
	Open   []uint64 `json:",omitempty"`
	Newest uint64   `json:",omitempty"` // 0 if Open isn't reported
	Known  *report  `json:",omitempty"` // told to a new leader
	Names  int      // how many routes and kinds the node knows; see named
	Global bool     `json:",omitempty"` // see noteGlobal
}

// updateResponse is the answer to an update.
type updateResponse struct {
	Others int    // invalid requests of the others
	Names  *names `json:",omitempty"` // if the leader knows more
	Global bool   `json:",omitempty"` // see noteGlobal
	// Buckets are the changed buckets, so that other nodes know what was used if the leader dies.
	Buckets []bucketReport `json:",omitempty"`
}

// endedRequest is the end of a request.
type endedRequest struct {
	ID uint64
	Request
	Answer Answer
}

// flight is a request that is on the wire.
type flight struct {
	ID uint64
	Request
}

// valid is true if a message is well formed and its identities are in range.
func (m message) valid() bool {
	if m.Ask != nil {
		return m.Tell == nil && m.Ask.Identity < identities
	}
	if m.Tell == nil {
		return false
	}
	ok := true
	for _, e := range m.Tell.Ends {
		ok = ok && e.Identity < identities
	}
	if k := m.Tell.Known; k != nil {
		for _, f := range k.Flights {
			ok = ok && f.Identity < identities
		}
	}
	return ok
}

// call sends a message and reads the answer.
func (c *Cluster) call(ctx context.Context, to string, m message, into any) error {
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if b, err = c.o.Peers.Call(ctx, to, b); err != nil {
		return err
	}
	return json.Unmarshal(b, into)
}

// updateLoop sends updates to the leader, one at a time; what accumulates meanwhile forms the next.
func (c *Cluster) updateLoop() {
	tick := pause.NewTicker(updateEvery)
	defer tick.Stop()
	for {
		open := false
		select {
		case <-c.ctx.Done():
			return
		case <-tick.C:
			open = true
		case <-c.wake:
		}
		for c.sendUpdate(open) {
			_ = pause.For(c.ctx, retryTime) // tell returns false once the context has ended
		}
	}
}

// sendUpdate sends one update. It returns true if it has to be retried.
func (c *Cluster) sendUpdate(open bool) bool {
	t, leader, reach := c.nextUpdate(open)
	if t == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(reach, updateTimeout)
	defer cancel()
	var a updateResponse
	err := c.call(ctx, leader, message{Tell: t}, &a)
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	now := time.Now()
	if err != nil {
		c.ends = append(t.Ends, c.ends...)
		c.full = c.full || t.Known != nil
		if reach.Err() == nil && c.without.IsZero() {
			c.without = now
		}
		c.updateRole(now)
		return reach.Err() == nil && c.role == following
	}
	c.others = a.Others
	c.noteGlobal(a.Global, now)
	if a.Names != nil {
		c.here.mergeNames(*a.Names, now)
	}
	c.here.mergeBuckets(a.Buckets, now)
	if reach.Err() == nil {
		c.without = time.Time{}
		if c.role == alone {
			c.renew(now)
		}
	}
	return false
}

// nextUpdate returns the next update for the leader, or nil.
func (c *Cluster) nextUpdate(open bool) (*updateRequest, string, context.Context) {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	now := time.Now()
	if c.role == leading && !c.here.closed {
		c.ends = nil
		c.dropFollowers(func(_ string, g *follower) bool { return now.Sub(g.heard) > goneAfter }, now)
	}
	if c.here.closed || c.role == leading || c.reach.Err() != nil || !open && !c.full && len(c.ends) == 0 {
		return nil, "", nil
	}
	t := &updateRequest{Term: c.leader.Term, Ends: c.ends, Names: c.here.named(), Global: c.sawGlobal}
	c.ends = nil
	if c.invalid != nil {
		t.Invalid = c.invalid(now)
	}
	if open || c.full {
		t.Newest = c.ids
		for id := range c.out {
			t.Open = append(t.Open, id)
		}
	}
	if c.full {
		c.full = false
		t.Known = c.here.report(now)
		t.Known.Before = c.before
		t.Known.Led = c.led
		for id, p := range c.out {
			if p.inFlight() {
				t.Known.Flights = append(t.Known.Flights, flight{id, p.req})
			}
		}
	}
	return t, c.leader.ID, c.reach
}
