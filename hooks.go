package botnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/botnode/botnode/internal/author/jobs"
	"github.com/botnode/botnode/node"
)

// OnOpen runs f once in each process, before any handler: to open a database, for example, or to start a web server.
// When f runs, the settings have been read, and the store is up to date and writable. So f isn't called until the
// cluster has a quorum.
//
// The node gets no shard until f has returned, so start long-running work in a goroutine. The Task's context ends when
// the node stops. An error or a panic ends the process with exit code 1. Several functions run in the order of their
// registration. They can't use [Bot.WithLock].
func (b *Bot) OnOpen(f func(*Task) error) {
	if f == nil {
		panic(errors.New("botnode: OnOpen: function is nil"))
	}
	b.process.opens = append(b.process.opens, f)
}

// OnClose runs f when the node stops, after its last handler, if all functions of [Bot.OnOpen] have succeeded. The
// store is still writable if the cluster has a quorum. Several functions run in the reverse order of their
// registration, and share a timeout of 5 s. An error is logged.
//
// A process that is killed doesn't run f. In a test, however, a node that is killed or left running does call f, with a
// context that has ended, so that f can free what it holds.
func (b *Bot) OnClose(f func(*Task) error) {
	if f == nil {
		panic(errors.New("botnode: OnClose: function is nil"))
	}
	b.process.closes = append(b.process.closes, f)
}

// processHooks are the functions of OnOpen and OnClose.
type processHooks struct {
	opens, closes []func(*Task) error
	opening       atomic.Bool // a function of OnOpen is running
}

// errOpening is the error of WithLock inside OnOpen. The cluster gives locks only to processes whose OnOpen has
// returned, so the wait for the lock would never end.
var errOpening = errors.New(
	"botnode: WithLock can't be used until OnOpen has returned: to run startup work on one node only, use LeaderOnly")

// addHooks has a node's program run the functions of OnOpen and OnClose.
func (rt *runtime) addHooks(p *node.Program) {
	h := &rt.bot.process
	var opened atomic.Bool
	if len(h.opens) > 0 {
		p.Open = func(ctx context.Context) error {
			err := rt.open(ctx)
			opened.Store(err == nil)
			return err
		}
	}
	if len(h.closes) > 0 {
		p.Finish = func(ctx context.Context) {
			if opened.Load() || len(h.opens) == 0 {
				rt.finish(ctx)
			}
		}
	}
}

func (rt *runtime) open(ctx context.Context) error {
	h := &rt.bot.process
	// Close the jobs as soon as the node stops. Otherwise they would log the loss of their locks as failures.
	context.AfterFunc(ctx, rt.jobs.Close)
	h.opening.Store(true)
	defer h.opening.Store(false)
	for _, f := range h.opens {
		if err := jobs.Guard("callback", func() error { return f(&Task{Context: ctx, bot: rt.bot}) }); err != nil {
			return fmt.Errorf("OnOpen failed: %w", err)
		}
	}
	return nil
}

func (rt *runtime) finish(ctx context.Context) {
	var hooks []jobs.Hook
	for _, f := range slices.Backward(rt.bot.process.closes) {
		hooks = append(hooks, func(ctx context.Context) error { return f(&Task{Context: ctx, bot: rt.bot}) })
	}
	rt.jobs.Finish(ctx, hooks)
}
