package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"go.uber.org/zap"
)

const (
	// retryTime is the delay between two tries to reach the leader.
	retryTime = 20 * time.Millisecond
	// backgroundRetryTime is the same for background requests, of which thousands may wait.
	backgroundRetryTime = 250 * time.Millisecond
	// aloneTime is how long a node waits for a reachable leader. After that it counts its requests against the limits
	// by itself.
	aloneTime = time.Second
)

// errMoved means that another node now counts the requests against the limits, so the request must ask for its slot
// again.
var errMoved = errors.New("rest: the cluster's shared rate limiter has moved to another node")

// Member is one process of the cluster.
type Member struct {
	ID  string
	Inc uint64 // tells the processes of one node apart; rises
}

// Leader is a node's view of the cluster's leader, which counts the requests of all nodes.
type Leader struct {
	Term uint64 // rises with each leader
	ID   string // "" while none is known
	// Nodes are the cluster's nodes that are up.
	Nodes []string
}

// Peers reaches the limiters of the same bot on other nodes.
type Peers interface {
	// Call sends a message, which must arrive at [Cluster.Handle] there, and
	// returns the answer, however long that takes. It is called concurrently.
	Call(ctx context.Context, node string, msg []byte) ([]byte, error)
}

// ClusterOptions configures a Cluster.
type ClusterOptions struct {
	// Self is this process.
	Self Member
	// Peers reaches the others.
	Peers Peers
	// GlobalPerSecond is the global limit of the whole cluster. Unlimited, or more, turns it off. It may be a result of
	// OnDemand.
	GlobalPerSecond int
	// Logger is told when a limit on demand is switched on; it may be nil.
	Logger *zap.Logger
}

// Cluster is the Limiter of a cluster of nodes. The leader counts the requests of all nodes. Each other node asks the
// leader for a slot before a request, sends the request itself, and reports the answer in an update.
// docs/design/rest.md says why.
//
// Its owner calls SetLeader, SetReachable and Handle, and at the end Close. It is safe for concurrent use.
type Cluster struct {
	o      ClusterOptions
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// local counts this node's requests and, on the leader, those of the whole cluster. Its lock also
	// guards the fields below, and is never held while waiting or calling a peer.
	local   *localLimiter
	limit   int // the cluster's global limit in force
	leader  Leader
	role    role
	changed chan struct{} // closed and replaced when the leader or its reachability changes
	// reach is the context for calls to the leader. It is canceled at each such change, and stays canceled while the
	// leader is unreachable.
	reach           context.Context
	cancelReach     context.CancelFunc
	leaderlessSince time.Time            // when the node lost its leader; zero while it has one
	unreachable     map[string]time.Time // since when each unreachable node has been so

	limitSetting int  // the global limit as it was set; below 0 for a result of OnDemand
	sawGlobal    bool // some node has got a global 429

	// This node's own requests.
	lastID          uint64             // id of the newest request
	openRequests    map[uint64]*permit // requests that wait or are in flight, by id
	unreportedEnds  []endedRequest     // ended requests that aren't reported to the leader yet
	needsFullReport bool               // the next update has to have a report of all that this node knows
	wake            chan struct{}      // wakes updateLoop; capacity 1

	// These fields matter when this node leads.
	followers    map[string]*follower // the other nodes
	missing      map[string]bool      // nodes that haven't reported to this leader yet
	previousTerm uint64               // the newest known term of a previous leader
	handedOnTerm uint64               // the newest known term whose leader has handed its counts on
	barrier      *time.Timer          // ends a new leader's wait for the reports

	// Discord counts 401, 403 and 429 as invalid requests.
	ownInvalid      func(time.Time) int // counts those of this node; nil until bind is called
	invalidOfOthers int                 // those of the other nodes, as the leader has last told
}

// role says which node counts this node's requests.
type role uint8

const (
	following role = iota // the leader, which is another node
	leading               // this node, for all
	alone                 // this node for itself: there is no leader in reach
)

var _ Limiter = (*Cluster)(nil)

// NewCluster returns the limiter of a node that knows no leader yet. Requests wait up to a second for a
// leader; after that the node counts for itself.
func NewCluster(o ClusterOptions) *Cluster {
	c := &Cluster{
		o: o, local: newLocalLimiter(0), changed: make(chan struct{}), unreachable: map[string]time.Time{},
		openRequests: map[uint64]*permit{}, wake: make(chan struct{}, 1), followers: map[string]*follower{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.reach, c.cancelReach = context.WithCancel(c.ctx)
	c.cancelReach()
	c.SetGlobalPerSecond(o.GlobalPerSecond)
	c.wg.Go(c.updateLoop)
	return c
}

// Close fails all waiting requests, this node's with ErrClosed, and waits for the limiter's goroutines.
func (c *Cluster) Close() {
	c.cancel()
	c.local.close()
	c.local.mu.Lock()
	if c.barrier != nil {
		c.barrier.Stop()
	}
	c.local.mu.Unlock()
	c.wg.Wait()
}

// count returns how many buckets this node knows.
func (c *Cluster) count() int { return c.local.count() }

// bind sets the function that returns this node's count of invalid requests.
func (c *Cluster) bind(count func(time.Time) int) {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	c.ownInvalid = count
}

// othersInvalid is how many invalid requests the other nodes have sent in the last ten minutes. Discord's limit is for
// each IP address (topics/rate-limits.mdx). The nodes may share an address, so their counts are added up. If they don't
// share one, the sum is too high, which is safe.
func (c *Cluster) othersInvalid() int {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	if c.role == leading {
		return c.invalidExcept("")
	}
	return c.invalidOfOthers
}

// permit is a request of this node that waits or is in flight.
type permit struct {
	c   *Cluster
	id  uint64
	req Request
	w   *waiter // its waiter in c.local; on a follower, nil until the leader has granted it
}

var _ Permit = (*permit)(nil)

// inFlight is true if the request has been granted, and so may have been sent.
func (p *permit) inFlight() bool { return p.w != nil && p.w.stage == settled && p.w.err == nil }

// Acquire implements Limiter. Interactions are counted locally: they have no global limit, and each has
// buckets of its own.
func (c *Cluster) Acquire(ctx context.Context, r Request) (Permit, error) {
	if r.Exempt {
		return c.local.Acquire(ctx, r)
	}
	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		p, err := c.try(ctx, r)
		if err == nil {
			return p, nil
		}
		if !errors.Is(err, errMoved) {
			return nil, err
		}
		if r.Background {
			c.await(ctx, backgroundRetryTime)
		} else {
			c.await(ctx, retryTime)
		}
	}
}

// try asks once for a permit, at the node that currently counts. errMoved means that the caller has to try again.
func (c *Cluster) try(ctx context.Context, r Request) (*permit, error) {
	c.local.mu.Lock()
	if c.local.closed {
		c.local.mu.Unlock()
		return nil, ErrClosed
	}
	now := time.Now()
	c.updateRole(now)
	c.lastID++
	p := &permit{c: c, id: c.lastID, req: r}
	c.openRequests[p.id] = p
	if c.role != following {
		p.w = c.local.waiter(ctx, r)
		c.local.enter(p.w, now)
		c.local.mu.Unlock()
		_, err := c.local.wait(ctx, p.w)
		return p, c.forgetOnError(err, p)
	}
	if until, scope := c.local.stopped(r); until.After(now) {
		// This node has got a 429 for the request's bucket, and waits it out here. The leader may not know of it yet,
		// and would grant the request too early.
		w := c.local.waiter(ctx, r)
		w.entered = now
		late := w.tooLate(now, until, scope)
		c.local.mu.Unlock()
		if late {
			return p, c.forgetOnError(w.err, p)
		}
		c.await(ctx, until.Sub(now))
		return p, c.forgetOnError(errMoved, p)
	}
	leader := c.leader.ID
	term := c.leader.Term
	reach := c.reach
	if reach.Err() != nil && c.leaderlessSince.IsZero() {
		c.leaderlessSince = now
	}
	c.local.mu.Unlock()
	if reach.Err() != nil {
		return p, c.forgetOnError(errMoved, p)
	}
	return p, c.forgetOnError(c.askLeader(ctx, reach, leader, term, p), p)
}

// forgetOnError forgets the request if err is set, and returns err.
func (c *Cluster) forgetOnError(err error, p *permit) error {
	if err != nil {
		c.local.mu.Lock()
		defer c.local.mu.Unlock()
		delete(c.openRequests, p.id)
	}
	return err
}

// askLeader asks the leader for a slot, and waits for the answer. The wait ends early if reach is canceled.
func (c *Cluster) askLeader(ctx, reach context.Context, leader string, term uint64, p *permit) error {
	q := acquireRequest{Term: term, ID: p.id, Age: time.Since(p.req.Since), Request: p.req}
	if deadline, ok := ctx.Deadline(); ok {
		q.Patience = max(time.Until(deadline), 1)
	}
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(reach, cancel)()
	var a acquireResponse
	err := c.call(call, leader, message{Ask: &q}, &a)
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	switch {
	case c.local.closed:
		return ErrClosed
	case err == nil && a.Moved:
		return errMoved
	case err == nil && a.Wait > 0:
		return &RateLimitError{RetryAfter: a.Wait, Route: p.req.Template, Scope: a.Scope}
	case err == nil && reach.Err() == nil && ctx.Err() == nil:
		c.leaderlessSince = time.Time{}
		p.w = c.local.countRemote(p.req, time.Now())
		return nil
	}
	c.end(p, Answer{Fate: Unsent}) // the leader may have granted the slot, and has to get it back
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if reach.Err() == nil && c.leaderlessSince.IsZero() {
		c.leaderlessSince = time.Now()
	}
	return errMoved
}

// end queues the report of a request's end for the leader.
func (c *Cluster) end(p *permit, a Answer) {
	if len(c.unreportedEnds) < maxEnds {
		c.unreportedEnds = append(c.unreportedEnds, endedRequest{p.id, p.req, a})
	}
	c.wakeUpdateLoop()
}

// wakeUpdateLoop makes updateLoop send an update to the leader soon.
func (c *Cluster) wakeUpdateLoop() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Done implements Permit.
func (p *permit) Done(a Answer) {
	c := p.c
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	delete(c.openRequests, p.id)
	now := time.Now()
	c.local.done(p.w, a, now)
	c.noteGlobal(a.Status == http.StatusTooManyRequests && a.Scope == ScopeGlobal, now)
	if c.role != leading {
		c.end(p, a)
	}
}

// await waits for d, or until the leader or its reachability changes.
func (c *Cluster) await(ctx context.Context, d time.Duration) {
	c.local.mu.Lock()
	changed := c.changed
	c.local.mu.Unlock()
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-changed:
	case <-t.C:
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
}
