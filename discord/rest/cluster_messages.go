package rest

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// updateEvery is how often a node tells the leader which of its requests are open.
	updateEvery = time.Second
	// goneAfter is how long a node may be silent before the leader frees its slots.
	goneAfter = 2*updateEvery + updateEvery/2
	// shareBucketsEvery is the least time between two responses in which the leader tells a node of changed buckets.
	shareBucketsEvery = 100 * time.Millisecond
	// updateTimeout is the timeout of an update.
	updateTimeout = 2 * time.Second
	// maxEnds bounds the ended requests queued for an unreachable leader.
	maxEnds = 4096
)

// errMessage is the error for a message that can't be read.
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
	Invalid int            `json:",omitempty"` // the node's invalid requests of the last ten minutes
	Ends    []endedRequest `json:",omitempty"` // the requests that have ended since the last update
	// Open lists the ids up to Newest of the requests that wait or are in flight.
	Open   []uint64 `json:",omitempty"`
	Newest uint64   `json:",omitempty"` // 0 if Open isn't reported
	Known  *report  `json:",omitempty"` // all that the node knows; sent to a new leader
	Names  int      // how many routes and kinds the node knows; see countNames
	Global bool     `json:",omitempty"` // some node has got a global 429; see noteGlobal
}

// updateResponse is the answer to an update.
type updateResponse struct {
	Others int    // invalid requests of all other nodes
	Names  *names `json:",omitempty"` // set if the leader knows more routes and kinds than the node
	Global bool   `json:",omitempty"` // some node has got a global 429; see noteGlobal
	// Buckets are the buckets that have changed, so that the other nodes know what was used if the leader dies.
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

// updateLoop sends updates to the leader, one at a time. What accumulates while one is on its way goes into the next.
func (c *Cluster) updateLoop() {
	tick := pause.NewTicker(updateEvery)
	defer tick.Stop()
	for {
		listOpen := false
		select {
		case <-c.ctx.Done():
			return
		case <-tick.C:
			listOpen = true
		case <-c.wake:
		}
		for c.sendUpdate(listOpen) {
			_ = pause.For(c.ctx, retryTime) // sendUpdate returns false once the context has ended
		}
	}
}

// sendUpdate sends one update, which with listOpen lists the open requests. It returns true if it has to be retried.
func (c *Cluster) sendUpdate(listOpen bool) bool {
	t, leader, reach := c.nextUpdate(listOpen)
	if t == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(reach, updateTimeout)
	defer cancel()
	var a updateResponse
	err := c.call(ctx, leader, message{Tell: t}, &a)
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	now := time.Now()
	if err != nil {
		c.unreportedEnds = append(t.Ends, c.unreportedEnds...)
		c.needsFullReport = c.needsFullReport || t.Known != nil
		if reach.Err() == nil && c.leaderlessSince.IsZero() {
			c.leaderlessSince = now
		}
		c.updateRole(now)
		return reach.Err() == nil && c.role == following
	}
	c.invalidOfOthers = a.Others
	c.noteGlobal(a.Global, now)
	if a.Names != nil {
		c.local.mergeNames(*a.Names, now)
	}
	c.local.mergeBuckets(a.Buckets, now)
	if reach.Err() == nil {
		c.leaderlessSince = time.Time{}
		if c.role == alone {
			c.leaderChanged(now)
		}
	}
	return false
}

// nextUpdate returns the next update, the leader to send it to, and the context for that call. The update is nil if
// there is nothing to send. On the leader itself, nextUpdate drops the followers that have been silent for too long.
func (c *Cluster) nextUpdate(listOpen bool) (*updateRequest, string, context.Context) {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	now := time.Now()
	if c.role == leading && !c.local.closed {
		c.unreportedEnds = nil
		c.dropFollowers(func(_ string, g *follower) bool { return now.Sub(g.heardAt) > goneAfter }, now)
	}
	if c.local.closed || c.role == leading || c.reach.Err() != nil {
		return nil, "", nil
	}
	hasNews := listOpen || c.needsFullReport || len(c.unreportedEnds) > 0
	if !hasNews {
		return nil, "", nil
	}
	t := &updateRequest{Term: c.leader.Term, Ends: c.unreportedEnds, Names: c.local.countNames(), Global: c.sawGlobal}
	c.unreportedEnds = nil
	if c.ownInvalid != nil {
		t.Invalid = c.ownInvalid(now)
	}
	if listOpen || c.needsFullReport {
		t.Newest = c.lastID
		for id := range c.openRequests {
			t.Open = append(t.Open, id)
		}
	}
	if c.needsFullReport {
		c.needsFullReport = false
		t.Known = c.local.report(now)
		t.Known.Before = c.previousTerm
		t.Known.Led = c.handedOnTerm
		for id, p := range c.openRequests {
			if p.inFlight() {
				t.Known.Flights = append(t.Known.Flights, flight{id, p.req})
			}
		}
	}
	return t, c.leader.ID, c.reach
}
