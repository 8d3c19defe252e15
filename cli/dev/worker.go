package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// listenerTime is how long a line waits for the worker's listeners. One that takes longer may wait for the next line.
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
			LoadTimeoutMS: worker.DefaultLoadTimeout.Milliseconds(), Pace: true,
		},
		Output: func(l worker.Line) { _, _ = fmt.Fprintln(s.o.Stderr, l.Text) },
	}
}

// consumer returns the worker's progress, and the journal's last position.
func (s *session) consumer() (c fsm.Consumer, last uint64) {
	_ = s.lab.View(func(b *fsm.Bot) { // without the bot there is no consumer
		c, _ = b.Consumer(fsm.WorkerConsumer)
		last = b.LastPos
	})
	return c, last
}

// workerStarted waits until a copy is active under the node's present process.
func (s *session) workerStarted(ctx context.Context, first bool) error {
	if len(s.o.Command) == 0 {
		return nil
	}
	var c fsm.Consumer
	active := false
	late := pause.Until(ctx, func() bool {
		c, _ = s.consumer()
		cp, ok := c.Active()
		active = ok && cp.Node == s.lab.Node(nodeID).Self()
		return active || first && c.Why != "" && !stopping(c)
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

// stopping reports whether a copy is being ended. Its supervisor then tells better why.
func stopping(c fsm.Consumer) bool {
	for _, cp := range c.Copies {
		if cp.State == fsm.CopyStopping {
			return true
		}
	}
	return false
}

// workerSettled waits until the worker was given all events, and for up to within until it has finished them.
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
	_ = pause.Until(ctx, func() bool { // what the listeners do later is shown then
		c, last = s.consumer()
		return c.Watermark() >= last
	})
	if c.Thrown > 0 || c.Crashes > s.crashes {
		s.failed.Store(true)
	}
	return nil
}
