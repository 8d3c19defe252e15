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
	DefaultLinger       = 15 * time.Minute
	DefaultVoiceLinger  = 6 * time.Hour
)

// Options configure a Supervisor. Command, Nodes and Key are required.
type Options struct {
	// Command is the program and its arguments.
	Command []string
	// Dir is where copies start; "" for WorkingDir. Its links are followed anew at each start.
	Dir string
	// Keepers are opened in their order.
	Keepers []Keeper
	// Settings are sent to each node. New sets their Supervisor, and the timeouts for which 0 has no meaning.
	Settings link.Settings
	Nodes    []Node
	// Key is shown to the nodes: a client key, or the secret of the supervisor's own node.
	Key string
	// Environment is what copies inherit.
	Environment Environment
	// AddonDir is a folder that the supervisor makes for the add-ons, and removes; "" for a temporary one.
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

// Node is the proxy of one node.
type Node struct {
	Addr string // host:port
	// Dial connects to a node in another process, which copies then reach through a loopback port of the
	// supervisor. It is nil for the supervisor's own node, whose Addr is a loopback one.
	Dial func(context.Context) (net.Conn, error)
}

// times are the supervisor's waits, which tests change.
type times struct {
	pause  time.Duration // without a beat, until copies are paused
	silent time.Duration // without a beat, until the link to another process is given up
	stale  time.Duration // paused, until a supervisor that leaves stops waiting for the node
	grace  time.Duration // between SIGTERM and SIGKILL
	margin time.Duration // for the node, beyond its own timeouts
}

var usualTimes = times{
	pause: time.Second, silent: 1800 * time.Millisecond, stale: 3 * time.Second,
	grace: 10 * time.Second, margin: 5 * time.Second,
}

// Supervisor runs the copies of one program.
type Supervisor struct {
	o      Options
	log    *zap.Logger
	addons *addons
	nodes  []*nodeLink

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the forwarders
	linked sync.WaitGroup // the links

	leaving, hurrying context.Context // end with the first and the second order to leave
	leave, hurry      context.CancelFunc

	refused chan error // capacity 1
}

// New checks the command, and writes the add-ons. Nothing runs until Start.
func New(o Options) (*Supervisor, error) {
	if err := Check(o.Command); err != nil && (!o.Settings.AcceptsDeploys || !errors.Is(err, ErrNotRunnable)) {
		return nil, err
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
	set.Supervisor = rand.Uint64() | 1 // 0 means none
	set.Exclusive = !set.Overlap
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

// Leave has the nodes replace the copies and stop them, and returns when no copy is left. It waits for a successor
// for the start timeout, or until Hurry. Copies that haven't stopped in time after that are killed.
func (s *Supervisor) Leave() {
	s.leave()
	start := time.Duration(s.o.Settings.StartTimeoutMS) * time.Millisecond
	bound := time.AfterFunc(start, s.hurry)
	defer bound.Stop()
	s.linked.Wait()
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
