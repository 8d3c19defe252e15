// Package found makes a cluster of one node. Another node may be founding one at the same moment, or
// this node may be a member that has lost its disk. So a new cluster waits before it runs its bots, and
// gives way to an older one.
package found

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/claim"
	"github.com/botnode/botnode/node/keys"
	"github.com/botnode/botnode/transport"
)

// ErrLogMissing refuses an identity whose log and vote are gone: the others would still count such a
// node as the voter that it was.
var ErrLogMissing = errors.New("the data directory belongs to a cluster, but its log is gone")

// CheckLog refuses a directory that belongs to a cluster but has no log.
func CheckLog(identity *membership.Identity, r *consensus.Raft) error {
	if identity.ClusterID() == "" || identity.AwaitsVote() {
		return nil
	}
	has, err := r.HasState()
	if err == nil && !has {
		err = ErrLogMissing
	}
	return err
}

// ClusterID is the id of the cluster that a node belongs to, or is about to join.
type ClusterID struct{ id atomic.Value }

// Get returns the id, "" for none.
func (c *ClusterID) Get() string {
	id, _ := c.id.Load().(string)
	return id
}

// Set sets the id.
func (c *ClusterID) Set(id string) { c.id.Store(id) }

// Options configure a Founder.
type Options struct {
	Cluster   *ClusterID
	Founding  *Founding
	Join      []string // --join
	Identity  *membership.Identity
	Keys      *keys.Keys
	Raft      *consensus.Raft
	Transport *transport.Transport
	Claims    *claim.Claims
	Advice    Advice
	Joins     *sync.Mutex // held while this node joins, or answers a join
	// Ready reports whether this node leads a cluster that is set up. Counted reports whether this
	// process is registered.
	Ready, Counted func() bool
	// Prepare is called before the first entry is written.
	Prepare func() error
	// Go runs a function whose context ends with the node.
	Go  func(func(context.Context))
	Log *zap.Logger
}

// Founder makes the cluster of a node that belongs to none.
type Founder struct{ o Options }

// New returns a node's founder.
func New(o Options) *Founder { return &Founder{o} }

// Found makes a cluster of this node alone. Options.Joins is held.
func (f *Founder) Found() error {
	id, done, err := f.o.Identity.Bootstrap()
	if err != nil {
		return err
	}
	if done {
		return ErrLogMissing
	}
	if err := errors.Join(f.o.Founding.begin(), f.o.Keys.Found(id), f.o.Prepare()); err != nil {
		return err
	}
	f.o.Cluster.Set(id) // a sole voter leads at once, and writes it into the log
	if err := f.o.Raft.Bootstrap(); err != nil {
		f.o.Cluster.Set("")
		return err
	}
	if err := f.o.Identity.Adopt(id); err != nil {
		return err
	}
	f.o.Transport.CloseForeign()
	f.o.Log.Info("made a cluster of this node", zap.String("cluster", id))
	if len(f.o.Join) > 0 && f.o.Founding.Pause > 0 {
		f.o.Go(f.yield)
	}
	return nil
}

// Resume completes an interrupted founding: it records the cluster's id in the identity, and restarts the pause.
func (f *Founder) Resume() error {
	if f.o.Cluster.Get() == "" {
		if err := f.adopt(); err != nil {
			return err
		}
	}
	f.o.Founding.resume()
	return nil
}

// adopt records the cluster id of the node's log in its identity.
func (f *Founder) adopt() error {
	id, _, err := f.o.Identity.Bootstrap()
	if err != nil {
		return err
	}
	if err := f.o.Identity.Adopt(id); err != nil {
		return err
	}
	f.o.Cluster.Set(id)
	return nil
}

// foundersLook is how often a founder asks its peers whether they have founded a cluster, too.
const foundersLook = 200 * time.Millisecond

// yield stands down if a node in --join has another cluster. Of clusters that were founded at the same
// moment, the one with the smallest id stays.
func (f *Founder) yield(ctx context.Context) {
	mine := f.o.Cluster.Get()
	for f.o.Founding.Held() && f.o.Claims.Elsewhere().Cluster == "" {
		for _, peer := range f.o.Join {
			once, cancel := context.WithTimeout(ctx, time.Second)
			a, err := f.o.Claims.Ask(once, peer)
			cancel()
			if err == nil && a.Cluster != "" && a.Cluster != mine && (!a.Founding || a.Cluster < mine) && len(f.o.Raft.Servers()) < 2 {
				f.o.Claims.StandDown(claim.Elsewhere{Cluster: a.Cluster, Addr: peer})
				return
			}
		}
		if pause.For(ctx, foundersLook) != nil {
			return
		}
	}
}

// Await waits until others may join: this node leads a cluster that is set up, and an older cluster has
// had time to claim it. A member that joined earlier would delay the cluster's rules until gossip had
// reported which rules it knows.
func (f *Founder) Await(ctx context.Context) error {
	if err := f.awaitLead(ctx); err != nil {
		return err
	}
	at := f.o.Founding.FoundedAt()
	if at.IsZero() || f.o.Founding.Pause == 0 {
		return nil
	}
	select {
	case <-time.After(time.Until(at.Add(f.o.Founding.Pause))):
	case <-f.o.Claims.StoodDown():
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	// The founder must register first, or the shards would go to the joiner and stay there.
	counted := func() bool {
		return f.o.Counted() || f.o.Founding.Lacks() != "" || f.o.Claims.Elsewhere().Cluster != ""
	}
	if err := pause.Until(ctx, counted); err != nil {
		return err
	}
	if to := f.o.Claims.Elsewhere(); to.Cluster != "" {
		return fmt.Errorf("this node belongs to cluster %s, and joins it at %s: join it there, too", to.Cluster, to.Addr)
	}
	return nil
}

func (f *Founder) awaitLead(ctx context.Context) error {
	if err := pause.Until(ctx, f.o.Ready); err != nil {
		return fmt.Errorf("this node did not become the leader: %w", err)
	}
	return nil
}

// Init implements admin.Member.
func (f *Founder) Init(ctx context.Context) (admin.InitResult, error) {
	if err := pause.Until(ctx, f.o.Joins.TryLock); err != nil {
		return admin.InitResult{}, fmt.Errorf("%w: this node is busy joining another: %w", admin.ErrNotReady, err)
	}
	defer f.o.Joins.Unlock()
	if f.o.Founding.State.Member() {
		return admin.InitResult{ClusterID: f.o.Cluster.Get()}, nil
	}
	for _, peer := range f.o.Join {
		a, err := f.o.Claims.Ask(ctx, peer)
		if err == nil && a.Cluster != "" {
			return admin.InitResult{}, admin.WithHint(fmt.Errorf("%w: the node at %s belongs to cluster %s already: a second one would run the same bot twice", admin.ErrRefused, peer, a.Cluster),
				f.o.Advice.At(peer))
		}
	}
	if err := f.Found(); err != nil {
		return admin.InitResult{}, fmt.Errorf("%w: %w", admin.ErrRefused, err)
	}
	err := f.awaitLead(ctx)
	return admin.InitResult{ClusterID: f.o.Cluster.Get(), Made: true}, err
}
