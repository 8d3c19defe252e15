package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// Options configure a Membership. Meta, Packets, Streams and Dial are required.
type Options struct {
	// Meta describes this node. Its ID, Incarnation and ClusterAddr never change.
	Meta Meta
	// Packets, Streams and Dial are the gossip's share of the cluster port.
	// Streams is closed by Close, Packets isn't.
	Packets net.PacketConn
	Streams net.Listener
	Dial    func(addr string, timeout time.Duration) (net.Conn, error)
	// Lookup resolves a host name; nil uses the system's resolver.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// Probe returns the process that answers at addr, if any. It may return a process together with an error. Probe
	// tells a restart from two processes with one id. Without Probe, such conflicts aren't detected.
	Probe func(ctx context.Context, addr string) (id string, incarnation uint64, err error)
	// OnConflict is called once for each pair of live processes with one id, on
	// a goroutine that Close waits for.
	OnConflict func(Conflict)
	// ProbeInterval scales all of gossip's timers; default 600 ms.
	ProbeInterval time.Duration
	// RejoinInterval is how often dead members are contacted, so that the halves of a healed partition merge again;
	// default 5 s.
	RejoinInterval time.Duration
	// Encrypt encrypts and authenticates gossip with the keys of SetKeys. Until keys are set, nothing is sent or
	// received.
	Encrypt bool
	Logger  *zap.Logger
}

var (
	// ErrNotStarted is returned before Start and after Close.
	ErrNotStarted = errors.New("the gossip service (node discovery) is not running")
	// ErrFixedMeta is returned by Update for a change of the id, the incarnation or the cluster address.
	ErrFixedMeta = errors.New("a node's identity and cluster address can't change while the node runs")
)

func (o *Options) validate() error {
	if o.Packets == nil || o.Streams == nil || o.Dial == nil {
		return errors.New("membership: the options Packets, Streams and Dial are required")
	}
	if o.Meta.ID == "" || len(o.Meta.name()) > maxName {
		return fmt.Errorf("membership: node id %q must be 1 to 100 bytes", o.Meta.ID)
	}
	if err := checkHostPort(o.Meta.ClusterAddr); err != nil {
		return fmt.Errorf("membership: cluster address: %w", err)
	}
	if o.ProbeInterval <= 0 {
		o.ProbeInterval = 600 * time.Millisecond
	}
	if o.RejoinInterval <= 0 {
		o.RejoinInterval = 5 * time.Second
	}
	if o.Lookup == nil {
		o.Lookup = lookupIP
	}
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	_, err := o.Meta.encode()
	return err
}

// Membership is this node's view of the cluster.
type Membership struct {
	o        Options
	port     *port
	keys     *memberlist.Keyring // without keys unless Options.Encrypt
	changed  chan struct{}       // capacity 1
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	op       sync.Mutex // serializes Start, Leave, Update and Close
	throttle logthrottle.Log[string]

	mu      sync.Mutex // guards the fields below; never held while calling memberlist
	ml      gossip
	self    Meta
	encoded []byte // self, encoded
	table   *table
	checked map[pair]bool // pairs being checked or already reported
	closed  bool
}

// gossip is the part of memberlist.Memberlist that is used. A field of the concrete type would make every importer of
// this package compile the library's generic B-tree again.
type gossip interface {
	Join(addrs []string) (int, error)
	UpdateNode(timeout time.Duration) error
	Leave(timeout time.Duration) error
	Shutdown() error
}

// pair identifies two incarnations of one id.
type pair struct {
	id           string
	older, newer uint64
}

// New checks the options. It starts nothing.
func New(o Options) (*Membership, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	m := &Membership{
		o: o, changed: make(chan struct{}, 1), self: o.Meta,
		table: newTable(), checked: make(map[pair]bool),
	}
	m.encoded, _ = o.Meta.encode() // validated above
	m.ctx, m.cancel = context.WithCancel(context.Background())
	var err error
	if m.keys, err = memberlist.NewKeyring(nil, nil); err != nil {
		return nil, err
	}
	m.port = newPort(&m.o, m.addrOf, func() bool { return !m.o.Encrypt || len(m.keys.GetKeys()) > 0 })
	m.port.names = &resolver{lookup: m.o.Lookup, ctx: m.ctx, spawn: m.wg.Go}
	return m, nil
}

// Start begins gossiping. The node is alone until Join, or until another node joins it.
func (m *Membership) Start() error {
	m.op.Lock()
	defer m.op.Unlock()
	if m.ctx.Err() != nil {
		return ErrNotStarted
	}
	if m.running() != nil {
		return nil
	}
	m.port.start()
	ml, err := memberlist.Create(m.config())
	if err != nil {
		return errors.Join(fmt.Errorf("gossip: %w", err), m.port.Shutdown())
	}
	m.mu.Lock()
	m.ml = ml
	m.mu.Unlock()
	m.wg.Go(m.rejoin)
	return nil
}

// config returns memberlist's configuration for a LAN with shorter timers: a node is suspected after about one probe
// interval, and is called dead two intervals later.
func (m *Membership) config() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	interval := m.o.ProbeInterval
	c.Name = m.self.name()
	c.Transport = m.port
	c.ProbeInterval = interval
	c.ProbeTimeout = interval / 2
	c.SuspicionMult = 2
	c.AwarenessMaxMultiplier = 4
	c.IndirectChecks = 2
	c.GossipInterval = interval / 2
	c.GossipToTheDeadTime = 15 * interval
	c.PushPullInterval = 15 * interval
	c.TCPTimeout = 3 * time.Second
	c.UDPBufferSize = 1390 // leaves room for the transport's prefix
	c.EnableCompression = false
	c.MsgpackUseNewTimeFormat = true
	if m.o.Encrypt {
		c.Keyring = m.keys
	}
	d := (*delegate)(m)
	c.Delegate = d
	c.Events = d
	c.Alive = d
	c.Ping = d
	c.Conflict = d
	w := &logWriter{
		log: m.o.Logger, suspect: d.suspected, mute: func() bool { return m.ctx.Err() != nil }, throttle: &m.throttle,
	}
	c.Logger = w.logger()
	return c
}

// running returns memberlist, or nil.
func (m *Membership) running() gossip {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil
	}
	return m.ml
}

// Join exchanges views with the nodes at addrs. It returns how many answered,
// and an error only if none did.
func (m *Membership) Join(addrs []string) (int, error) {
	ml := m.running()
	if ml == nil {
		return 0, ErrNotStarted
	}
	targets := make([]string, 0, len(addrs))
	for _, a := range addrs {
		if err := checkHostPort(a); err != nil {
			return 0, err
		}
		ips, err := m.port.names.all(a)
		if err != nil {
			m.o.Logger.Debug("can't resolve peer address", zap.String("addr", a), zap.Error(err))
		}
		targets = append(targets, ips...)
	}
	if len(targets) == 0 {
		return 0, fmt.Errorf("can't resolve any of the peer addresses %v", addrs)
	}
	return ml.Join(targets)
}

// Update changes this node's metadata and waits until it was sent to a peer, or for timeout. The new metadata stays in
// effect even if sending fails.
func (m *Membership) Update(meta Meta, timeout time.Duration) error {
	m.op.Lock()
	defer m.op.Unlock()
	return m.update(meta, timeout)
}

func (m *Membership) update(meta Meta, timeout time.Duration) error {
	encoded, err := meta.encode()
	if err != nil {
		return err
	}
	m.mu.Lock()
	if meta.name() != m.self.name() || meta.ClusterAddr != m.self.ClusterAddr {
		m.mu.Unlock()
		return ErrFixedMeta
	}
	m.self = meta
	m.encoded = encoded
	m.mu.Unlock()
	ml := m.running()
	if ml == nil {
		return ErrNotStarted
	}
	return ml.UpdateNode(timeout)
}

// Leave tells the others that this node is gone for good. Close comes after it.
func (m *Membership) Leave(timeout time.Duration) error {
	m.op.Lock()
	defer m.op.Unlock()
	ml := m.running()
	if ml == nil {
		return ErrNotStarted
	}
	// memberlist knows whether a node has left or died, but doesn't report which. The flag Leaving tells the other
	// nodes, so it must be sent first.
	meta := m.Self()
	meta.Flags |= Leaving
	err := m.update(meta, timeout/2)
	return errors.Join(err, ml.Leave(timeout/2))
}

// Close stops gossiping. Without a preceding Leave, other nodes see a death.
func (m *Membership) Close() error {
	m.cancel()
	m.op.Lock()
	defer m.op.Unlock()
	ml := m.running()
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	var err error
	if ml != nil {
		err = ml.Shutdown()
	}
	m.wg.Wait()
	m.throttle.Close()
	return err
}

// Self returns this node's metadata.
func (m *Membership) Self() Meta {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.self
}

// Members returns all nodes that were ever seen and not forgotten, by id, this
// one included.
func (m *Membership) Members() []Member {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.table.list()
}

// Lookup returns the member with the given id.
func (m *Membership) Lookup(id string) (Member, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if x := m.table.members[id]; x != nil {
		return x.clone(), true
	}
	return Member{}, false
}

// Forget drops a dead or left node from the view, after it was removed from the
// cluster.
func (m *Membership) Forget(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	ok := m.table.forget(id)
	if ok {
		m.signal()
	}
	return ok
}

// Changed returns a channel that is ready when the members have changed since the last receive. It is for a single
// receiver, which then reads Members.
func (m *Membership) Changed() <-chan struct{} { return m.changed }

func (m *Membership) signal() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

// addrOf returns the advertised address of a member by memberlist name.
func (m *Membership) addrOf(name string) string {
	id, incarnation, ok := splitName(name)
	if !ok {
		return ""
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if x := m.table.members[id]; x != nil && x.Incarnation == incarnation {
		return x.ClusterAddr
	}
	return ""
}

// rejoin periodically tries to join dead members.
func (m *Membership) rejoin() {
	pause.Every(m.ctx, m.o.RejoinInterval, func(time.Time) {
		for _, x := range m.Members() {
			if x.Status == Dead && m.ctx.Err() == nil {
				_, _ = m.Join([]string{x.ClusterAddr}) // memberlist logs the error
			}
		}
	})
}
