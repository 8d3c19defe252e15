package rest

import (
	"context"
	"maps"
	"slices"
	"time"
)

const (
	// barrierTime bounds how long a new leader waits for the other nodes' reports. They report at once,
	// but a lost packet or a slow disk delays a report, and a missed one can cost a 429. Unreachable nodes
	// are not waited for.
	barrierTime = 250 * time.Millisecond
	// laneRest is how long the requests of a process that is gone may still count against the global limit.
	laneRest = flightTime + laneWindow + pad
)

// SetLeader tells the limiter who leads, and which nodes are up.
func (c *Cluster) SetLeader(l Leader) {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	if c.here.closed || l.Term < c.leader.Term {
		return
	}
	now := time.Now()
	before := c.leader
	c.leader = l
	if l.Term == before.Term && l.ID == before.ID && l.None == before.None {
		c.dropFollowers(func(id string, _ *follower) bool { return !slices.Contains(l.Nodes, id) }, now)
		c.setLanes(now)
		return
	}
	if before.ID != "" {
		c.before = before.Term
	}
	c.renew(now)
	if l.ID == c.o.Self.ID {
		c.takeOver(now)
	}
}

// SetReachable says whether a node answers. Requests don't wait for a node that doesn't. Nodes are
// reachable by default.
func (c *Cluster) SetReachable(id string, ok bool) {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	since, was := c.lost[id]
	if was == !ok || c.here.closed {
		return
	}
	now := time.Now()
	if ok {
		delete(c.lost, id)
	} else {
		c.lost[id] = now
	}
	if id == c.leader.ID {
		c.renew(now)
		return
	}
	if c.role != leading {
		return
	}
	if ok && now.Sub(since) >= aloneTime { // the node has been counting for itself
		for _, l := range c.here.lanes[:identities] {
			l.holdUntil(c.share(), now.Add(laneRest))
		}
	}
	if !ok {
		c.maybeLiftBarrier(now) // the barrier may be waiting for that node
	}
	c.setLanes(now)
}

// renew handles a change of the leader, or of the leader's reachability.
func (c *Cluster) renew(now time.Time) {
	c.cut()
	c.reach, c.cut = context.WithCancel(c.ctx)
	if _, lost := c.lost[c.leader.ID]; !lost && c.leader.ID != "" {
		c.without = time.Time{}
	} else {
		c.cut()
		if c.without.IsZero() {
			c.without = now
		}
	}
	c.full = true
	c.updateRole(now)
	close(c.changed)
	c.changed = make(chan struct{})
	c.wakeUpdateLoop()
}

// updateRole updates this node's role.
func (c *Cluster) updateRole(now time.Time) {
	next := following
	switch {
	case c.leader.ID == c.o.Self.ID:
		next = leading
	case c.leader.None, !c.without.IsZero() && now.Sub(c.without) >= aloneTime:
		next = alone
	}
	if next == c.role {
		return
	}
	was := c.role
	c.role = next
	c.here.mode.alone = next == alone
	c.here.evict()
	if was == leading {
		c.stepDown(now)
	}
	c.setLanes(now)
}

// stepDown ends a leadership. It forgets the followers' requests in flight, which they report to the next leader.
func (c *Cluster) stepDown(now time.Time) {
	c.here.mode.held = false
	c.dropFollowers(func(id string, _ *follower) bool {
		return !slices.Contains(c.leader.Nodes, id) || !c.lost[id].IsZero()
	}, now)
	for _, f := range c.followers {
		for _, w := range f.granted() {
			c.here.done(w, Answer{Fate: Unsent}, now)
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
	c.here.mode.held = true
	if c.barrier != nil {
		c.barrier.Stop() // of this node's previous term
	}
	term := c.leader.Term
	c.barrier = time.AfterFunc(barrierTime, func() {
		c.here.mu.Lock()
		defer c.here.mu.Unlock()
		if c.role == leading && c.leader.Term == term { // Stop comes too late for a timer that waits for the lock
			c.liftBarrier(time.Now())
		}
	})
	c.maybeLiftBarrier(now)
}

// maybeLiftBarrier lifts the barrier if every reachable node has reported.
func (c *Cluster) maybeLiftBarrier(now time.Time) {
	for id := range c.missing {
		if _, lost := c.lost[id]; !lost {
			return
		}
	}
	c.liftBarrier(now)
}

// liftBarrier lifts the barrier and releases the held requests.
func (c *Cluster) liftBarrier(now time.Time) {
	if !c.here.mode.held || c.here.closed {
		return
	}
	c.barrier.Stop()
	c.here.mode.held = false
	if len(c.missing) > 0 || c.led < c.before {
		c.handleMissingReport(now)
	}
	c.led = c.leader.Term
	for _, b := range maps.Clone(c.here.buckets) {
		c.here.pump(b.self(), now)
	}
}

// handleMissingReport handles a missing report, from a node or from the last leader. That node may be dead: its
// requests may still reach Discord, and have used an unknown part of the limits.
func (c *Cluster) handleMissingReport(now time.Time) {
	again := c.here.mode.sure.Add(laneRest).After(now) // the previous leader may have used the spare slots, too
	c.here.mode.sure = now.Add(flightTime)
	for _, l := range c.here.lanes[:identities] {
		n := c.limit - l.used(now)
		if !again {
			n -= l.spare
			l.spareUntil = now.Add(laneRest)
		}
		l.holdUntil(n, now.Add(laneRest))
	}
}

// share is how many slots of a lane a node takes when it can't ask the leader. It is less than an equal
// part, since the other nodes keep sending.
func (c *Cluster) share() int { return max(c.limit/(len(c.leader.Nodes)+1), 1) }

// setLanes sets how much of the global limit this node hands out.
func (c *Cluster) setLanes(now time.Time) {
	n, spare := c.limit, 0
	switch c.role {
	case alone:
		n = c.share()
	case leading:
		if len(c.leader.Nodes) > 1 {
			spare = c.limit / 10
		}
		for _, id := range c.leader.Nodes {
			if _, lost := c.lost[id]; lost {
				n -= c.share()
			}
		}
	}
	n = max(n, 1)
	for _, l := range c.here.lanes[:identities] {
		l.spare = min(spare, n-1)
	}
	c.here.setLimit(n, now)
}
