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
	// aloneTime is how long a node waits for a reachable leader before it counts for itself.
	aloneTime = time.Second
)

// errMoved means that the counting node has changed, so the request must ask again.
var errMoved = errors.New("rest: the cluster's shared rate limiter has moved to another node")

// Member is one process of the cluster.
type Member struct {
	ID  string
	Inc uint64 // tells the processes of one node apart; rises
}

// Leader is a node's view of the leader, which counts for all nodes.
type Leader struct {
	Term uint64 // rises with each leader
	ID   string // "" while none is known
	// None says that no node counts for the others, and not just briefly as in an election.
	None bool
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
	// GlobalPerSecond is the global limit of the whole cluster; Unlimited or more turns it off. It may be
	// a result of OnDemand.
	GlobalPerSecond int
	// Logger is told when a limit on demand is switched on; it may be nil.
	Logger *zap.Logger
}

// Cluster is the Limiter of a cluster of nodes: the leader counts for all, and the
// others ask it before each request. docs/design/rest.md says why.
//
// SetLeader, SetReachable and Handle feed it; Close ends it. It is safe for concurrent use.
type Cluster struct {
	o      ClusterOptions
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	// here counts this node's requests and, on the leader, those of the whole cluster. Its lock also
	// guards the fields below, and is never held while waiting or calling a peer.
	here    *localLimiter
	limit   int // the cluster's global limit in force
	leader  Leader
	role    role
	changed chan struct{}   // closed and replaced when the leader or its reachability changes
	reach   context.Context // canceled at such a change, and while the leader is unreachable
	cut     context.CancelFunc
	without time.Time            // when the node lost its leader; zero while it has one
	lost    map[string]time.Time // unreachable nodes, and since when

	setting   int  // of the global limit; below 0 for one on demand
	sawGlobal bool // some node has got a global 429

	ids  uint64             // id of the newest request
	out  map[uint64]*permit // requests that wait or are on the wire
	ends []endedRequest     // ended requests not yet reported to the leader
	full bool               // the leader needs a full report
	wake chan struct{}      // capacity 1

	followers map[string]*follower // the other nodes, if this one leads
	missing   map[string]bool      // nodes that haven't reported to this leader yet
	before    uint64               // the newest known term of a previous leader
	led       uint64               // the newest known term whose leader's counts were handed on
	barrier   *time.Timer

	invalid func(time.Time) int // invalid requests of this node; nil until bound
	others  int                 // invalid requests of the other nodes

	old map[string]time.Time // last grant to a limiter of the first release, by resource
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
		o: o, here: newLocalLimiter(0), changed: make(chan struct{}), lost: map[string]time.Time{},
		out: map[uint64]*permit{}, wake: make(chan struct{}, 1), followers: map[string]*follower{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.reach, c.cut = context.WithCancel(c.ctx)
	c.cut()
	c.SetGlobalPerSecond(o.GlobalPerSecond)
	c.wg.Go(c.updateLoop)
	return c
}

// Close fails all waiting requests, this node's with ErrClosed, and waits for the limiter's goroutines.
func (c *Cluster) Close() {
	c.cancel()
	c.here.close()
	c.here.mu.Lock()
	if c.barrier != nil {
		c.barrier.Stop()
	}
	c.here.mu.Unlock()
	c.wg.Wait()
}

// count returns how many buckets this node knows.
func (c *Cluster) count() int { return c.here.count() }

// bind sets the function that returns this node's count of invalid requests.
func (c *Cluster) bind(count func(time.Time) int) {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	c.invalid = count
}

// othersInvalid is how many invalid requests the other nodes have sent in the last ten minutes. The limit is per
// address (topics/rate-limits.mdx). The nodes may share an address, and overcounting is the safe error.
func (c *Cluster) othersInvalid() int {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	if c.role == leading {
		return c.invalidExcept("")
	}
	return c.others
}

// permit is a request of this node that waits or is on the wire.
type permit struct {
	c   *Cluster
	id  uint64
	req Request
	w   *waiter // its waiter in c.here; nil until the leader has answered
}

var _ Permit = (*permit)(nil)

// inFlight is true if the request has been granted, so that it may be in flight.
func (p *permit) inFlight() bool { return p.w != nil && p.w.stage == settled && p.w.err == nil }

// Acquire implements Limiter. Interactions are counted locally: they have no global limit, and each has
// buckets of its own.
func (c *Cluster) Acquire(ctx context.Context, r Request) (Permit, error) {
	if r.Exempt {
		return c.here.Acquire(ctx, r)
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

// try asks the node that currently counts for a permit, once.
func (c *Cluster) try(ctx context.Context, r Request) (*permit, error) {
	c.here.mu.Lock()
	if c.here.closed {
		c.here.mu.Unlock()
		return nil, ErrClosed
	}
	now := time.Now()
	c.updateRole(now)
	c.ids++
	p := &permit{c: c, id: c.ids, req: r}
	c.out[p.id] = p
	if c.role != following {
		p.w = c.here.waiter(ctx, r)
		c.here.enter(p.w, now)
		c.here.mu.Unlock()
		_, err := c.here.wait(ctx, p.w)
		return p, c.forgetOnError(err, p)
	}
	if until, scope := c.here.stopped(r); until.After(now) {
		// Wait out this node's own 429 here: the ask could reach the leader before the report of the 429.
		w := c.here.waiter(ctx, r)
		w.entered = now
		late := w.tooLate(now, until, scope)
		c.here.mu.Unlock()
		if late {
			return p, c.forgetOnError(w.err, p)
		}
		c.await(ctx, until.Sub(now))
		return p, c.forgetOnError(errMoved, p)
	}
	leader, term, reach := c.leader.ID, c.leader.Term, c.reach
	if reach.Err() != nil && c.without.IsZero() {
		c.without = now
	}
	c.here.mu.Unlock()
	if reach.Err() != nil {
		return p, c.forgetOnError(errMoved, p)
	}
	return p, c.forgetOnError(c.askLeader(ctx, reach, leader, term, p), p)
}

// forgetOnError forgets the request if err is set, and returns err.
func (c *Cluster) forgetOnError(err error, p *permit) error {
	if err != nil {
		c.here.mu.Lock()
		defer c.here.mu.Unlock()
		delete(c.out, p.id)
	}
	return err
}

// askLeader asks the leader for a slot.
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
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	switch {
	case c.here.closed:
		return ErrClosed
	case err == nil && a.Moved:
		return errMoved
	case err == nil && a.Wait > 0:
		return &RateLimitError{RetryAfter: a.Wait, Route: p.req.Template, Scope: a.Scope}
	case err == nil && reach.Err() == nil && ctx.Err() == nil:
		c.without = time.Time{}
		p.w = c.here.countRemote(p.req, time.Now())
		return nil
	}
	c.end(p, Answer{Fate: Unsent}) // it may have been granted
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if reach.Err() == nil && c.without.IsZero() {
		c.without = time.Now()
	}
	return errMoved
}

// end queues the report of a request's end for the leader.
func (c *Cluster) end(p *permit, a Answer) {
	if len(c.ends) < maxEnds {
		c.ends = append(c.ends, endedRequest{p.id, p.req, a})
	}
	c.wakeUpdateLoop()
}

// wakeUpdateLoop wakes the update loop.
func (c *Cluster) wakeUpdateLoop() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Done implements Permit.
func (p *permit) Done(a Answer) {
	c := p.c
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	delete(c.out, p.id)
	now := time.Now()
	c.here.done(p.w, a, now)
	c.noteGlobal(a.Status == http.StatusTooManyRequests && a.Scope == ScopeGlobal, now)
	if c.role != leading {
		c.end(p, a)
	}
}

// await waits for d, or until the leader or its reachability changes.
func (c *Cluster) await(ctx context.Context, d time.Duration) {
	c.here.mu.Lock()
	changed := c.changed
	c.here.mu.Unlock()
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-changed:
	case <-t.C:
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
}
