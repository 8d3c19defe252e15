package cluster

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/peers"
)

// Member is a node's membership of its cluster, from before it has one until it has left.
type Member struct {
	o      *Options
	pause  *bootstrapPause
	claims *claims
	leader *Leader

	// joinMu lets one node enter the cluster at a time. It is held, also across I/O, while this node bootstraps, joins,
	// answers a join or revokes an unused certificate. Requests only try to lock it, so two nodes that join each other
	// don't deadlock. Lock it before any other mutex.
	joinMu sync.Mutex
	// admissionMu is held from the checks of a joiner to its admission, and for the two changes that would outdate
	// those checks: raising the rules, and promoting a node. Lock it after joinMu.
	admissionMu pause.Mutex
	// handOverMu makes changing handOvers and telling the shard manager one atomic step. It is never held together with
	// another lock of this package.
	handOverMu sync.Mutex

	joinFailure atomic.Pointer[JoinFailure]
	opened      bool                   // Options.Open has succeeded; owned by followRegistration
	stopping    atomic.Bool            // no node is admitted any more
	handOvers   atomic.Int32           // leaves and stops in progress
	workers     atomic.Pointer[func()] // hands the workers over; nil if there can be none
	removed     atomic.Bool            // the cluster has removed this node
	left        chan struct{}          // closed when the node has left its cluster
	leftOnce    sync.Once
}

var _ admin.Member = (*Member)(nil)

// New returns the membership of a node. Nothing runs until Run and Start.
func New(o Options) *Member {
	m := &Member{o: &o, pause: &bootstrapPause{o: &o}, left: make(chan struct{})}
	m.claims = &claims{o: &o, pause: m.pause, stoodDown: make(chan struct{})}
	m.leader = &Leader{o: &o, member: m}
	m.leader.grace.Store(int64(enrolGrace))
	return m
}

// Run watches for this node's removal, claims lost members and keeps the process registered, until ctx ends.
func (m *Member) Run(ctx context.Context) {
	var wg sync.WaitGroup
	wg.Go(func() { m.followRemoval(ctx) })
	wg.Go(func() { m.claims.follow(ctx) })
	wg.Go(func() { m.followRegistration(ctx) })
	wg.Wait()
}

// Close waits for the claims that Run has left under way.
func (m *Member) Close() error {
	m.claims.wg.Wait()
	m.claims.logged.Close()
	return nil
}

// Leader returns the duties that this node has while it leads.
func (m *Member) Leader() *Leader { return m.leader }

// Nodes returns the operators' commands on the cluster's nodes.
func (m *Member) Nodes() *Nodes { return &Nodes{o: m.o, member: m} }

// PeerHandlers returns the handlers of other nodes' requests about membership, by kind. Kinds never change.
func (m *Member) PeerHandlers() map[string]peers.Handler {
	return map[string]peers.Handler{
		"join":     m.admit,
		"member":   m.answerIfRemoved,
		"promote":  m.leader.promote,
		"demote":   m.leader.demote,
		"down":     m.leader.markDown,
		"remove":   m.leader.remove,
		"transfer": m.leader.transfer,
		"finalize": m.leader.answerFinalize,
	}
}
