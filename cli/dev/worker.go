package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// listenerTime is how long the prompt waits for the worker's event listeners after each line. It doesn't wait longer,
// because a listener may itself be waiting for the user's next line.
const listenerTime = 2 * time.Second

// workerOptions returns how the command is run; nil without one.
func (s *session) workerOptions() *worker.Options {
	if len(s.o.Command) == 0 {
		return nil
	}
	return &worker.Options{
		Command: s.o.Command, Dir: s.o.dir, Environment: worker.Environment{Variables: os.Environ(), Simulated: true},
		Settings: link.Settings{
			Name: nodeID, DrainTimeoutMS: listenerTime.Milliseconds(), KeepFinal: true, Defer: true,
			LoadTimeoutMS: worker.DefaultLoadTimeout.Milliseconds(), Pace: true, Reruns: link.RerunsAuto,
		},
		Output: func(l worker.Line) { _, _ = fmt.Fprintln(s.o.Stderr, l.Text) },
	}
}

// consumer returns the worker's progress, and the journal's last position.
func (s *session) consumer() (c fsm.Consumer, last uint64) {
	_ = s.lab.View(func(b *fsm.Bot) { // without the bot there is no consumer
		c, _ = b.WholeWorker()
		last = b.LastPos
	})
	return c, last
}

// workerStarted waits until a process of the worker (a copy) is active under the node's current process. At the
// session's first start, it returns an error as soon as a copy has failed to start.
func (s *session) workerStarted(ctx context.Context, first bool) error {
	if len(s.o.Command) == 0 {
		return nil
	}
	var c fsm.Consumer
	active := false
	late := pause.Until(ctx, func() bool {
		c, _ = s.consumer()
		cp, ok := c.Loaded()
		active = ok && cp.Node == s.lab.Node(nodeID).Self()
		if active {
			return true
		}
		firstStartFailed := first && c.Why != ""
		return firstStartFailed && !stopping(c)
	})
	s.crashes = c.Crashes
	switch {
	case active:
		return nil
	case late == nil:
		return errors.New("the worker failed to start: " + strings.TrimPrefix(c.Why, nodeID+": "))
	}
	return fmt.Errorf("the worker didn't log in with discord.js, discord.py, py-cord, nextcord or disnake: %w", late)
}

// stopping reports whether a copy is still being ended. It is worth waiting for that end, because the copy's supervisor
// then reports a more exact reason.
func stopping(c fsm.Consumer) bool {
	for _, cp := range c.Copies {
		if cp.State == fsm.CopyStopping {
			return true
		}
	}
	return false
}

// workerSettled waits until the worker has been given all events. It then waits until the worker has finished them, but
// no longer than within.
func (s *session) workerSettled(ctx context.Context, within time.Duration) error {
	if len(s.o.Command) == 0 {
		return nil
	}
	var c fsm.Consumer
	var last uint64
	given := func() bool {
		c, last = s.consumer()
		return c.Read >= last
	}
	if pause.Until(ctx, given) != nil {
		return fmt.Errorf("the worker isn't receiving events: %s", c.LastCrash())
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	_ = pause.Until(ctx, func() bool { // after a timeout, the listeners' output is shown when it comes
		c, last = s.consumer()
		return c.Watermark() >= last
	})
	if c.Thrown > 0 || c.Crashes > s.crashes {
		s.failed.Store(true)
	}
	return nil
}
