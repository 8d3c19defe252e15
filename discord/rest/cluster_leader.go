package rest

import (
	"context"
	"maps"
	"slices"
	"time"
)

// The nodes share the bot's rate limits, so the leader counts all requests, and the other nodes ask it before they
// send. This file handles a change of the leader. The new leader doesn't know what the old one has handed out, so each
// node reports what it knows. If a report is missing, as when the old leader has died, the new leader assumes that the
// limits are used up, and is careful for a moment.
//
// A bucket counts the limit of one route. A lane counts Discord's global limit, in slots: a slot is room for one
// request in a second. There is one lane for each identity, that is, kind of credential, and lanes[:identities] are
// those lanes, without the one for requests that the global limit exempts. A term is Raft's number for one leadership.

const (
	// barrierTime bounds how long a new leader holds all requests back while it waits for the other nodes' reports of
	// what they know of the limits. That wait is called the barrier. The nodes report at once, but a lost packet or a
	// slow disk delays a report, and going on without a report can cause a 429. Unreachable nodes are not waited for.
	barrierTime = 250 * time.Millisecond
	// laneRest is how long the requests of a process that is gone may still count against the global limit.
	laneRest = flightTime + laneWindow + resetMargin
)

// SetLeader tells the limiter who leads, and which nodes are up.
func (c *Cluster) SetLeader(l Leader) {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	if c.local.closed || l.Term < c.leader.Term {
		return
	}
	now := time.Now()
	before := c.leader
	c.leader = l
	if l.Term == before.Term && l.ID == before.ID {
		c.dropFollowers(func(id string, _ *follower) bool { return !slices.Contains(l.Nodes, id) }, now)
		c.setLanes(now)
		return
	}
	if before.ID != "" {
		c.previousTerm = before.Term
	}
	c.leaderChanged(now)
	if l.ID == c.o.Self.ID {
		c.takeOver(now)
	}
}

// SetReachable says whether a node answers. Requests don't wait for a node that doesn't. Nodes are
// reachable by default.
func (c *Cluster) SetReachable(id string, ok bool) {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	since, wasUnreachable := c.unreachable[id]
	unchanged := wasUnreachable == !ok
	if unchanged || c.local.closed {
		return
	}
	now := time.Now()
	if ok {
		delete(c.unreachable, id)
	} else {
		c.unreachable[id] = now
	}
	if id == c.leader.ID {
		c.leaderChanged(now)
		return
	}
	if c.role != leading {
		return
	}
	// A node that was out of reach for so long has been counting for itself, and may have used its share.
	if ok && now.Sub(since) >= aloneTime {
		for _, l := range c.local.lanes[:identities] {
			l.holdUntil(c.share(), now.Add(laneRest))
		}
	}
	if !ok {
		c.maybeLiftBarrier(now) // the barrier may be waiting for that node
	}
	c.setLanes(now)
}

// leaderChanged handles a change of the leader, or of the leader's reachability. It cancels the calls to the old
// leader, and wakes the requests that wait for a new one.
func (c *Cluster) leaderChanged(now time.Time) {
	c.cancelReach()
	c.reach, c.cancelReach = context.WithCancel(c.ctx)
	if _, unreachable := c.unreachable[c.leader.ID]; !unreachable && c.leader.ID != "" {
		c.leaderlessSince = time.Time{}
	} else {
		c.cancelReach()
		if c.leaderlessSince.IsZero() {
			c.leaderlessSince = now
		}
	}
	c.needsFullReport = true
	c.updateRole(now)
	close(c.changed)
	c.changed = make(chan struct{})
	c.wakeUpdateLoop()
}

// updateRole finds out who counts this node's requests now. If that has changed, the waiting requests have to ask
// again.
func (c *Cluster) updateRole(now time.Time) {
	longWithoutLeader := !c.leaderlessSince.IsZero() && now.Sub(c.leaderlessSince) >= aloneTime
	next := following
	switch {
	case c.leader.ID == c.o.Self.ID:
		next = leading
	case longWithoutLeader:
		next = alone
	}
	if next == c.role {
		return
	}
	was := c.role
	c.role = next
	c.local.mode.alone = next == alone
	c.local.evict()
	if was == leading {
		c.stepDown(now)
	}
	c.setLanes(now)
}

// stepDown ends a leadership. It forgets the followers' requests in flight, which they report to the next leader.
func (c *Cluster) stepDown(now time.Time) {
	c.local.mode.held = false
	// Followers that are gone or unreachable won't report to the next leader. Their requests count as lost: they may
	// still reach Discord.
	c.dropFollowers(func(id string, _ *follower) bool {
		return !slices.Contains(c.leader.Nodes, id) || !c.unreachable[id].IsZero()
	}, now)
	// The other followers will report their requests, so the slots are given back here as if nothing had been sent.
	for _, f := range c.followers {
		for _, w := range f.granted() {
			c.local.done(w, Answer{Fate: Unsent}, now)
		}
	}
	clear(c.followers)
	c.barrier.Stop()
}

// takeOver begins a leadership. It holds all requests until the other nodes have reported, for at most barrierTime.
func (c *Cluster) takeOver(now time.Time) {
	c.missing = map[string]bool{}
	for _, id := range c.leader.Nodes {
		c.missing[id] = true
	}
	delete(c.missing, c.o.Self.ID)
	c.local.mode.held = true
	if c.barrier != nil {
		c.barrier.Stop() // of this node's previous term
	}
	term := c.leader.Term
	c.barrier = time.AfterFunc(barrierTime, func() {
		c.local.mu.Lock()
		defer c.local.mu.Unlock()
		// Stop comes too late for a timer that is already waiting for the lock, so check that the term is the same.
		if c.role == leading && c.leader.Term == term {
			c.liftBarrier(time.Now())
		}
	})
	c.maybeLiftBarrier(now)
}

// maybeLiftBarrier lifts the barrier if every reachable node has reported.
func (c *Cluster) maybeLiftBarrier(now time.Time) {
	for id := range c.missing {
		if _, lost := c.unreachable[id]; !lost {
			return
		}
	}
	c.liftBarrier(now)
}

// liftBarrier lifts the barrier and releases the held requests.
func (c *Cluster) liftBarrier(now time.Time) {
	if !c.local.mode.held || c.local.closed {
		return
	}
	c.barrier.Stop()
	c.local.mode.held = false
	// c.missing has the nodes that haven't reported. handedOnTerm is the newest term whose leader's counts have reached
	// this node. If it is below previousTerm, the counts of the previous leader are missing.
	if len(c.missing) > 0 || c.handedOnTerm < c.previousTerm {
		c.handleMissingReport(now)
	}
	c.handedOnTerm = c.leader.Term // this node has the counts of its own term
	for _, b := range maps.Clone(c.local.buckets) {
		c.local.pump(b.current(), now)
	}
}

// handleMissingReport makes a new leader cautious if a report is missing, from a node or from the previous leader. That
// node may be dead: its requests may still reach Discord, and may have used an unknown part of the limits. So each
// bucket sends one request at a time for now, and the free slots of the global limit count as used for laneRest. Only
// the spare slots, which each leader leaves unused for its successor, can be used at once.
func (c *Cluster) handleMissingReport(now time.Time) {
	// trustAfter is set with each missing report, and passed on to the next leader. If it is recent, the previous
	// leader has itself begun with a missing report, and may have used the spare slots.
	spareMayBeSpent := c.local.mode.trustAfter.Add(laneRest).After(now)
	c.local.mode.trustAfter = now.Add(flightTime)
	for _, l := range c.local.lanes[:identities] {
		n := c.limit - l.used(now) // the slots that seem free
		if !spareMayBeSpent {
			n -= l.spare
			l.spareUntil = now.Add(laneRest)
		}
		l.holdUntil(n, now.Add(laneRest))
	}
}

// share is how many slots of the global limit a node takes when it can't ask the leader. It is less than the limit
// divided by the number of nodes, since the other nodes keep sending.
func (c *Cluster) share() int { return max(c.limit/(len(c.leader.Nodes)+1), 1) }

// setLanes sets how much of the global limit this node hands out. A node without a leader hands out its share. A leader
// leaves a share to each unreachable node, and keeps a tenth spare for its successor.
func (c *Cluster) setLanes(now time.Time) {
	n := c.limit
	spare := 0
	switch c.role {
	case alone:
		n = c.share()
	case leading:
		if len(c.leader.Nodes) > 1 {
			spare = c.limit / 10
		}
		for _, id := range c.leader.Nodes {
			if _, lost := c.unreachable[id]; lost {
				n -= c.share()
			}
		}
	}
	n = max(n, 1)
	for _, l := range c.local.lanes[:identities] {
		l.spare = min(spare, n-1)
	}
	c.local.setLimit(n, now)
}
