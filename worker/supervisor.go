package worker

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker/link"
)

// The defaults of link.Settings.
const (
	DefaultStartTimeout = time.Minute
	DefaultLoadTimeout  = 30 * time.Second
	DefaultQuietTimeout = 2 * time.Minute
	DefaultEventTimeout = 5 * time.Minute
	DefaultDrainTimeout = 30 * time.Second
	DefaultCanary       = time.Minute
	DefaultLinger       = 15 * time.Minute
	DefaultVoiceLinger  = 6 * time.Hour
)

// Options configure a Supervisor. Command, Nodes and Key are required.
type Options struct {
	// Command is the worker's program and its arguments, unless a copy's Place has another.
	Command []string
	// Dir is the folder in which copies start; "" for WorkingDir. Its symbolic links are followed anew at each start.
	Dir string
	// Keeper prepares the folder of each copy. May be nil.
	Keeper Keeper
	// Settings are sent to each node. New sets their field Supervisor, and the defaults of the timeouts for which 0 has
	// no meaning.
	Settings link.Settings
	// Nodes are the nodes that may have copies started here.
	Nodes []Node
	// Key authenticates the supervisor at the nodes. It is a client key, or the secret of the supervisor's own node.
	Key string
	// Environment is what copies inherit.
	Environment Environment
	// AddonDir is a folder that New makes for the add-ons' files, and that Close removes; "" for a temporary one.
	AddonDir string
	// Output receives each line that a copy prints, on any goroutine. If it is nil, the lines are logged.
	Output func(Line)
	// Hide removes secrets from a line. May be nil.
	Hide   func(string) string
	Logger *zap.Logger
	// System starts the copies; nil for the operating system, which runs Command.
	System System

	times times // the zero value stands for usualTimes
}

// Node says how to reach the proxy port of one node.
type Node struct {
	Addr string // host:port
	// Dial connects to a node in another process, which copies then reach through a loopback port of the supervisor.
	// Dial is nil for the node in the supervisor's own process, whose Addr is a loopback address.
	Dial func(context.Context) (net.Conn, error)
}

// times are the supervisor's waits, which tests change.
type times struct {
	pause  time.Duration // how long a node may be silent before its copies are paused
	frozen time.Duration // how long the supervisor may stand still before its watchdog pauses them; whole seconds
	silent time.Duration // how long a node in another process may be silent before its link is given up
	stale  time.Duration // how long a supervisor that leaves still waits for a node whose copies are paused
	grace  time.Duration // between SIGTERM and SIGKILL
	margin time.Duration // how long a supervisor that leaves waits for a node beyond the node's own timeouts
}

var usualTimes = times{
	pause: time.Second, frozen: 2 * time.Second, silent: 1800 * time.Millisecond, stale: 3 * time.Second,
	grace: 10 * time.Second, margin: 5 * time.Second,
}

// Supervisor runs the copies of one program, where a copy is one run of it. The supervisor connects to its nodes, and
// starts and stops copies when they tell it to.
type Supervisor struct {
	o      Options
	log    *zap.Logger
	addons *addons
	nodes  []*nodeLink

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the goroutines of the forwarders
	linked sync.WaitGroup // the goroutines that keep the links to the nodes

	leaving  context.Context // ends with Leave or Hurry
	leave    context.CancelFunc
	hurrying context.Context // ends with Hurry, or when Leave has waited long enough for a successor
	hurry    context.CancelFunc

	refused chan error // capacity 1
}

// New checks the command, and writes the add-ons' files to disk. Nothing runs until Start.
func New(o Options) (*Supervisor, error) {
	if err := Check(o.Command); err != nil {
		deployMayBringProgram := o.Settings.AcceptsDeploys && errors.Is(err, ErrNotRunnable)
		if !deployMayBringProgram {
			return nil, err
		}
	}
	o.fill()
	s := &Supervisor{o: o, log: o.Logger, refused: make(chan error, 1)}
	if o.System == nil {
		s.o.System = &operatingSystem{s: s}
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.leaving, s.leave = context.WithCancel(s.ctx)
	s.hurrying, s.hurry = context.WithCancel(s.ctx)
	var err error
	if s.addons, err = newAddons(o.AddonDir); err != nil {
		s.cancel()
		return nil, err
	}
	for _, n := range o.Nodes {
		l, err := newNodeLink(s, n)
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		s.nodes = append(s.nodes, l)
	}
	return s, nil
}

// fill sets the defaults.
func (o *Options) fill() {
	set := &o.Settings
	set.Supervisor = rand.Uint64() | 1 // a random ID, but never 0, which means no supervisor
	set.RunsParts = true
	set.Shards, set.TotalShards = o.Environment.ownShards()
	set.StartTimeoutMS = cmp.Or(set.StartTimeoutMS, DefaultStartTimeout.Milliseconds())
	set.EventTimeoutMS = cmp.Or(set.EventTimeoutMS, DefaultEventTimeout.Milliseconds())
	set.DrainTimeoutMS = cmp.Or(set.DrainTimeoutMS, DefaultDrainTimeout.Milliseconds())
	o.Dir = cmp.Or(o.Dir, WorkingDir())
	o.times = cmp.Or(o.times, usualTimes)
	if o.Logger == nil {
		o.Logger = zap.NewNop()
	}
	if o.Hide == nil {
		o.Hide = func(text string) string { return text }
	}
	if log := o.Logger; o.Output == nil {
		o.Output = func(l Line) { log.Info(l.Text, zap.String("stream", l.Stream), zap.Int("pid", l.PID)) }
	}
}

// Start connects to the nodes, and keeps connecting until Leave or Close.
func (s *Supervisor) Start() {
	for _, l := range s.nodes {
		s.linked.Go(l.run)
		if l.forwarder != nil {
			s.wg.Go(func() { l.forwarder.serve(s.ctx) })
		}
	}
}

// Refused delivers an error when every node has refused the key.
func (s *Supervisor) Refused() <-chan error { return s.refused }

// Leave asks the nodes to replace this supervisor's copies with copies elsewhere, and returns when no copy is left
// here. The nodes wait for a successor until the start timeout is over, or until Hurry is called. Then they stop the
// copies all the same, and the supervisor kills those that don't stop in time.
func (s *Supervisor) Leave() {
	s.leave()
	start, _ := s.timeouts()
	bound := time.AfterFunc(start, s.hurry)
	defer bound.Stop()
	s.linked.Wait()
}

// LeaveTimeout returns the longest time that Leave may take.
func (s *Supervisor) LeaveTimeout() time.Duration {
	start, drain := s.timeouts()
	return start + drain + s.o.times.grace + s.o.times.margin
}

// timeouts returns the longest start timeout and drain timeout that are in force at any node.
func (s *Supervisor) timeouts() (start, drain time.Duration) {
	for _, l := range s.nodes {
		inForce := l.inForce.Load()
		start = max(start, time.Duration(inForce.StartTimeoutMS)*time.Millisecond)
		drain = max(drain, time.Duration(inForce.DrainTimeoutMS)*time.Millisecond)
	}
	return start, drain
}

// Hurry makes a supervisor leave without waiting for a successor.
func (s *Supervisor) Hurry() {
	s.leave()
	s.hurry()
}

// Close kills the copies that are left, and waits for their end. It is idempotent.
func (s *Supervisor) Close() error {
	s.cancel()
	for _, l := range s.nodes {
		if l.forwarder != nil {
			l.forwarder.close()
		}
	}
	s.linked.Wait()
	s.wg.Wait()
	return s.addons.remove()
}
