package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// ErrLedger is returned when the demo ran to its end, but the simulator's record of pings and answers (the ledger)
// shows a fault: a ping was lost or answered twice, or a shard needed a new session.
var ErrLedger = errors.New("verification failed")

// ErrInterrupted is returned when the context ended before the demo did.
var ErrInterrupted = errors.New("interrupted")

// errSlow ends a demo that hangs.
var errSlow = errors.New("the demo timed out")

// Options say what to run and where to show it.
type Options struct {
	// Executable is the botnode program that the nodes run; "" for this one.
	Executable string
	// Stdout is where the demo is shown; nil for os.Stdout.
	Stdout io.Writer
	// Color switches colours and live redrawing on; without it the output is
	// plain text, a line at a time.
	Color bool
	// Width is the terminal's number of columns; 0 for 100.
	Width int
	// Browse opens an address in a browser, to show the console; nil for none.
	Browse func(url string) error
	// Worker shows a discord.js bot that the nodes run, in place of the built-in one. It needs Node.js.
	Worker bool
}

func (o *Options) fill() (err error) {
	if o.Stdout == nil {
		o.Stdout = os.Stdout
	}
	if o.Width == 0 {
		o.Width = 100
	}
	if o.Executable == "" {
		if o.Executable, err = os.Executable(); err != nil {
			return fmt.Errorf("demo: can't find the botnode executable: %w", err)
		}
	}
	return nil
}

// The demo's plan: the size of the load, and the length of each scene. The demo takes 12 to 15 s, and the sparkline of
// its load, at 100 ms a column, fits into 100 columns.
const (
	rate      = 200 // pings a second
	shards    = 3
	guilds    = 90                      // a bot answers a guild's pings serially, a few per second
	request   = 100 * time.Millisecond  // Discord's latency per request
	warmup    = 2500 * time.Millisecond // load before the kill
	down      = 2200 * time.Millisecond // until the killed node is started again
	rejoin    = 1800 * time.Millisecond // until the planned move
	after     = 2000 * time.Millisecond // until the load ends
	aftermath = 500 * time.Millisecond  // how long a move may still affect answers
	grace     = 5 * time.Second         // wait for late answers
	spreading = 4 * time.Second         // wait for the shards to spread over the nodes
	settled   = 300 * time.Millisecond  // wait for duplicate answers
	limit     = 60 * time.Second        // timeout of the whole demo
	bucket    = 100 * time.Millisecond
	zoom      = 25 * time.Millisecond
)

// simulated returns the demo's Discord. Its REST limits are off, since Discord allows a bot 50 requests a second and
// 5 messages per channel in 5 s. It has one identify key per shard, so that startup doesn't take 10 s.
func simulated() *sim.Server {
	return sim.New(sim.Options{
		Guilds: guilds, Shards: shards, MaxConcurrency: shards, GlobalLimit: -1, NoRouteLimits: true, Latency: request,
	})
}

// Run runs the demo. It returns nil only if nothing was lost or duplicated and every session was resumed. However it
// ends, it leaves no process behind, and no file but the nodes' logs after a failure.
func Run(ctx context.Context, o Options) error {
	if err := o.fill(); err != nil {
		return err
	}
	if o.Worker {
		return runWorker(ctx, o)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errSlow)
	defer cancel()
	return withCluster(ctx, o, newScreen(o), func(s *show) error { return s.play(ctx) })
}

func newScreen(o Options) *screen {
	return &screen{w: o.Stdout, p: palette(o.Color), live: o.Color, width: o.Width, began: time.Now()}
}

// withCluster gives play a simulated Discord and a cluster that isn't started, and cleans up afterwards.
func withCluster(ctx context.Context, o Options, screen *screen, play func(*show) error) (err error) {
	srv := simulated()
	if err := srv.Start(); err != nil {
		return err
	}
	defer srv.Close()
	c, err := newCluster(o.Executable, srv.APIURL(), srv.Token())
	if err != nil {
		return fmt.Errorf("demo: %w", err)
	}
	defer func() { err = cleanUp(c, err) }()

	s := &show{srv: srv, c: c, browse: o.Browse, screen: screen}
	stop := s.animate()
	defer stop()
	if err = play(s); err == nil || errors.Is(err, ErrLedger) {
		s.look(ctx)
	}
	return err
}

// cleanUp stops the cluster and removes its files. After a failure it keeps the logs, and adds their location to err.
func cleanUp(c *cluster, err error) error {
	interrupted := errors.Is(err, context.Canceled)
	keep := err != nil && !interrupted
	closed := c.close(keep)
	switch {
	case interrupted:
		err = fmt.Errorf("demo: %w", ErrInterrupted)
	case keep:
		err = fmt.Errorf("demo: %w\nthe nodes' logs are kept in %s", err, c.dir)
	}
	return errors.Join(err, closed)
}
