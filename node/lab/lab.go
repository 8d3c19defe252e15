// Package lab (not public API) runs the nodes of a cluster inside one process, against a simulated Discord. The network
// is in memory, and so are the data directories by default. The nodes run the same code as in
// production; only the sockets and the disks differ.
//
// Kill ends a node as kill -9 ends a process. Its sockets are closed first, so nothing that it still
// does has an effect, and its peers see a dead process. Its next start finds what it had stored by
// then.
//
// Package botnodetest is the lab with an author's unit test around it, and
// `botnode dev` is the lab with a prompt. The lab itself knows of neither.
package lab

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/process"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard/protocol"
)

// Options configure a Lab. Program and Fatal are required.
type Options struct {
	// Bot names the bot; "" for "default".
	Bot string
	// Discord is what the simulated Discord looks like.
	Discord sim.Options
	// Program makes a node's own instance of the bot. It is called at each start
	// of a node.
	Program func(id string) node.Program
	// Dir, if set, is a folder for the nodes' directories, in place of memory.
	Dir string
	// TLS has the nodes speak TLS to each other. Each joins with a join token.
	TLS bool
	// Tune, if set, may change a node's options before it is made.
	Tune func(id string, o *node.Options)
	// Servers, if set, returns what runs beside a node, at each of its starts. The lab fills in Node.
	Servers func(id string) process.Options
	// Logger, if set, makes a node's log.
	Logger func(id string) *zap.Logger
	// Fatal is called when a node must not go on, unless it was killed or stopped.
	Fatal   func(id string, err error)
	Version string
	// ExcuseStalls stops an interaction's three seconds while the process gets no processor or the cluster doesn't
	// serve. The time that a handler takes still counts. It also gives Raft longer timeouts than production's.
	ExcuseStalls bool
}

// Lab is a simulated Discord and the nodes that were started. All methods may be called from any
// goroutine, but don't kill or start the same node concurrently.
type Lab struct {
	o       Options
	net     *memnet.Net
	discord *sim.Server
	label   string       // pprof label of its goroutines
	ahead   atomic.Int64 // how far the nodes' clock is ahead, in nanoseconds

	stopWatching context.CancelFunc
	watching     sync.WaitGroup

	mu    sync.Mutex // guards what follows
	order []string   // ids in the order in which they first started
	nodes map[string]*machine
}

// patient are Raft's timeouts with Options.ExcuseStalls. A lab's nodes share one process, often on a busy
// machine, so they all stall together without any having failed. Detecting a death needs no timeout: the closed
// sockets confirm it.
var patient = consensus.Timeouts{
	Heartbeat: 1500 * time.Millisecond, Election: 1500 * time.Millisecond, Lease: 1200 * time.Millisecond,
	Commit: 50 * time.Millisecond,
}

// machine is the part of a node that outlives its processes: a disk and an address.
type machine struct {
	number int // in the network
	addr   string
	memory *node.Memory // nil with Options.Dir
	proc   *incarnation // nil while the node is down
	killed []*incarnation
}

// incarnation is one start of a node.
type incarnation struct {
	process   *process.Process
	node      *node.Node
	host      *memnet.Host
	want      []fsm.Interest // the program's interests
	schedules []protocol.Schedule
	opens     bool                  // its program has an Open
	finishes  bool                  // its program has a Finish
	fatal     atomic.Pointer[error] // why it can't go on
	over      atomic.Bool           // it was killed or stopped
	gone      chan struct{}         // closed when a killed process has been cleaned up
	err       error                 // error of the cleanup; set before gone is closed
}

// New starts the simulated Discord, and no node.
func New(o Options) (*Lab, error) {
	if o.Bot == "" {
		o.Bot = "default"
	}
	if o.Logger == nil {
		o.Logger = func(string) *zap.Logger { return zap.NewNop() }
	}
	l := &Lab{o: o, net: memnet.New(), nodes: make(map[string]*machine), label: newLabel()}
	ln, err := l.net.Host().Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	l.stopWatching = cancel
	if o.ExcuseStalls {
		l.o.Discord.Excused = l.excuseStalls(ctx)
	}
	l.o.Discord.Listener = ln
	l.discord = sim.New(l.o.Discord)
	l.labelled(func() { err = l.discord.Start() })
	return l, err
}

// Discord returns the simulated Discord.
func (l *Lab) Discord() *sim.Server { return l.discord }

// Net returns the network. A node's machine has the number of its place in Nodes; Discord's is memnet.Outside.
func (l *Lab) Net() *memnet.Net { return l.net }

// Add starts a new node. The first founds the cluster; later ones join it and are voters when Add
// returns.
func (l *Lab) Add(ctx context.Context, id string) error {
	peer := l.peer()
	m := &machine{}
	if l.o.Dir == "" {
		m.memory = node.NewMemory()
	}
	l.mu.Lock()
	if l.nodes[id] != nil {
		l.mu.Unlock()
		return fmt.Errorf("node %q already exists", id)
	}
	m.number = len(l.order)
	l.nodes[id] = m
	l.order = append(l.order, id)
	l.mu.Unlock()
	n, err := l.start(id, m, peer == "")
	if err != nil {
		return err
	}
	if peer == "" {
		return l.waitCounted(ctx, id, n)
	}
	token, err := l.joinToken(ctx)
	if err != nil {
		return err
	}
	if _, err = n.Join(ctx, peer, token, nil); err != nil {
		return err
	}
	if m.proc.opens {
		if err := l.waitCounted(ctx, id, n); err != nil {
			return err
		}
	}
	return l.waitLinked(ctx)
}

// joinToken makes a join token, "" without TLS.
func (l *Lab) joinToken(ctx context.Context) (string, error) {
	n := l.machine(l.Living()[0]).proc.node
	if !n.Keys().TLS().Enabled {
		return "", nil
	}
	t, err := n.Keys().CreateJoinToken(ctx, time.Hour)
	return t.Token, err
}

// TryJoin starts a process on a fresh disk, has it join with a join token, and kills it. The id may be
// in use already. The cluster is unchanged unless the join succeeds.
func (l *Lab) TryJoin(ctx context.Context, id, token string) error {
	n, end, err := l.Outside(id)
	if err != nil {
		return err
	}
	defer end()
	_, err = n.Join(ctx, l.peer(), token, nil)
	return err
}

// Outside starts a process on a fresh disk that belongs to no cluster, and isn't
// among the lab's nodes. It runs until end is called.
func (l *Lab) Outside(id string) (_ *node.Node, end func(), _ error) {
	m := &machine{number: memnet.Outside, memory: node.NewMemory()}
	n, err := l.start(id, m, false)
	if err != nil {
		return nil, nil, err
	}
	return n, func() {
		m.proc.over.Store(true)
		m.proc.host.Kill()
		_ = m.proc.process.Kill() // its sockets are gone
	}, nil
}

// peer returns the address of a living node, "" if there is none.
func (l *Lab) peer() string {
	for _, id := range l.Living() {
		return l.machine(id).addr
	}
	return ""
}

// start starts a process of a node.
func (l *Lab) start(id string, m *machine, bootstrap bool) (*node.Node, error) {
	proc := &incarnation{host: l.net.HostOn(m.number), gone: make(chan struct{})}
	p := l.o.Program(id)
	proc.want = p.Interests
	proc.schedules = p.Schedules
	proc.opens = p.Open != nil
	proc.finishes = p.Finish != nil
	seed := fsm.DefaultConfig()
	seed.API = l.discord.APIURL()
	seed.Intents = uint64(p.Intents)
	seed.Caches = p.Caches
	o := node.Options{
		ID: id, ClusterAddr: m.addr, Bootstrap: bootstrap, Version: l.o.Version, Memory: m.memory, Network: proc.host,
		ClusterTLS: l.o.TLS, Clock: l.Now, Excused: l.o.Discord.Excused,
		Logger: untilOver(l.o.Logger(id), &proc.over), Fatal: func(err error) {
			if !proc.over.Load() {
				l.o.Fatal(id, err)
			}
			proc.fatal.Store(&err)
		},
		Bots: []*node.Bot{{
			Name: l.o.Bot, Token: l.discord.Token(), Seed: seed, Program: p,
		}},
	}
	if l.o.ExcuseStalls {
		o.Timeouts = patient
	}
	if o.ClusterAddr == "" {
		o.ClusterAddr = "127.0.0.1:0"
	}
	if l.o.Dir != "" {
		o.DataDir = filepath.Join(l.o.Dir, id)
		o.SegmentBytes = 2 << 20 // the usual 64 MiB would be allocated, and read again at each start
	}
	if l.o.Tune != nil {
		l.o.Tune(id, &o)
	}
	var wiring process.Options
	if l.o.Servers != nil {
		wiring = l.o.Servers(id)
	}
	wiring.Node = o
	var err error
	l.labelled(func() { proc.process, err = process.New(wiring) })
	if err != nil {
		proc.host.Kill()
		return nil, err
	}
	proc.node = proc.process.Node()
	l.mu.Lock()
	m.proc = proc
	m.addr = proc.node.Addr()
	l.mu.Unlock()
	l.labelled(func() { err = proc.process.Start() })
	return proc.node, err
}

// Kill ends a node's process at once. It reports false if the node isn't up.
func (l *Lab) Kill(id string) bool {
	if p := l.Process(id); p != nil {
		_ = p.AbortServers() // the next start may need their real sockets; Close reports the error
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.nodes[id]
	if m == nil || m.proc == nil {
		return false
	}
	p := m.proc
	p.over.Store(true)
	// Cut the network before copying the disk, so that the copy has everything that the process
	// acknowledged.
	p.host.Kill()
	if m.memory != nil {
		m.memory = m.memory.Clone()
	}
	m.proc = nil
	m.killed = append(m.killed, p)
	go func() {
		p.err = p.process.Kill()
		close(p.gone)
	}()
	return true
}

// Stop stops a node gracefully, as SIGTERM does: its shards and its leadership are handed over. It
// stays a member and can be started again.
func (l *Lab) Stop(ctx context.Context, id string) error {
	l.mu.Lock()
	m := l.nodes[id]
	if m == nil || m.proc == nil {
		l.mu.Unlock()
		return fmt.Errorf("node %q isn't up", id)
	}
	p := m.proc
	l.mu.Unlock()
	err := p.process.Stop(ctx)
	p.over.Store(true)
	p.host.Kill()
	l.mu.Lock()
	defer l.mu.Unlock()
	m.proc = nil
	return err
}

// Restart starts a killed or stopped node. If a majority is up, it waits until the node has caught up
// and is registered.
func (l *Lab) Restart(ctx context.Context, id string) error {
	m := l.machine(id)
	if m == nil || l.Node(id) != nil {
		return fmt.Errorf("node %q isn't down", id)
	}
	for _, p := range m.killed {
		if m.memory != nil && !p.finishes {
			continue
		}
		select {
		case <-p.gone: // until then the directory is locked, and the program holds what it has opened
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	n, err := l.start(id, m, false)
	if err != nil {
		return err
	}
	if 2*len(l.Living()) <= len(l.Nodes()) {
		return nil
	}
	if err := l.waitCounted(ctx, id, n); err != nil {
		return err
	}
	return l.waitLinked(ctx)
}

func (l *Lab) machine(id string) *machine {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.nodes[id]
}

// Node returns a node that is up, or nil.
func (l *Lab) Node(id string) *node.Node {
	if p := l.Process(id); p != nil {
		return p.Node()
	}
	return nil
}

// Process returns the process of a node that is up, or nil.
func (l *Lab) Process(id string) *process.Process {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m := l.nodes[id]; m != nil && m.proc != nil {
		return m.proc.process
	}
	return nil
}

// Nodes returns the ids of all nodes, in the order in which they were added.
func (l *Lab) Nodes() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.order)
}

// Living returns the ids of the nodes that are up, in the order in which they were added.
func (l *Lab) Living() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.order), func(id string) bool { return l.nodes[id].proc == nil })
}

// Close kills the nodes that are up, ends the simulated Discord, and waits for
// all that was started.
func (l *Lab) Close() error {
	l.stopWatching()
	l.watching.Wait()
	for _, id := range l.Living() {
		l.Kill(id)
	}
	l.discord.Close()
	var errs []error
	for _, id := range l.Nodes() {
		for _, p := range l.machine(id).killed {
			<-p.gone
			errs = append(errs, p.err)
		}
	}
	l.waitGone()
	return errors.Join(errs...)
}

// PutKV writes a key of the bot's store, as an operator does.
func (l *Lab) PutKV(ctx context.Context, key string, value []byte) error {
	n, err := l.leading(ctx)
	if err != nil {
		return err
	}
	_, err = n.WriteKV(ctx, &fsm.KVWrite{Bot: l.o.Bot, Change: fsm.KVChange{Key: key, Value: value}})
	return err
}
