package botnode

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	disgorest "github.com/disgoorg/disgo/rest"
	"go.uber.org/zap/exp/zapslog"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/jobs"
	"github.com/botnode/botnode/internal/hosts/journald"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard"
)

// Task is the context of work outside of handlers, such as a hook or a [Bot.LeaderOnly] job. Its context ends when
// this process loses the task's shard or lock, or stops.
type Task struct {
	context.Context

	bot   *Bot
	lock  string
	fence uint64
}

// Store returns the bot's store. Under a lock, each write commits only while
// the lock is held: see [ErrLockLost].
func (t *Task) Store() *Store {
	return &Store{bot: t.bot, ctx: t, lock: t.lock, fence: t.fence}
}

// REST returns disgo's client: see [Bot.REST].
func (t *Task) REST() (disgorest.Rest, error) { return t.bot.REST() }

// Cache returns the bot's caches: see [Bot.Cache].
func (t *Task) Cache() *Cache { return t.bot.Cache() }

// Logger returns the node's logger, with a field for the bot.
func (t *Task) Logger() *slog.Logger {
	return slog.New(zapslog.NewHandler(t.bot.rt.Load().log().Core(), zapslog.WithName(journald.ProgramLogger)))
}

// Fence returns the fencing token of the task's lock, 0 without a lock. If two tasks
// believe that they hold a lock, the one with the higher token does.
func (t *Task) Fence() uint64 { return t.fence }

// StartReason says why a shard came to a node.
type StartReason string

// The reasons for which a shard comes to a node.
const (
	Normal   StartReason = "normal"   // it had no owner
	Failover StartReason = "failover" // its owner died or became unreachable
	Takeover StartReason = "takeover" // an operator, or fail-back, moved the bot here
	Handoff  StartReason = "handoff"  // a planned move, such as before a node stops
)

// Start describes a shard that has come to this node.
type Start struct {
	Reason StartReason
	// From is the id of the node that had the shard before, "" for Normal.
	From string
	// Shard and Shards are the shard's number and how many there are.
	Shard, Shards int
	// Gap is how long the shard was without events: after a failover, since its
	// previous owner failed. Replayed is how many events Discord sent again.
	Gap      time.Duration
	Replayed int
}

// Stop describes a shard that has left this node.
type Stop struct{ Shard, Shards int }

// OnStart runs f whenever a shard has come to this node and is live. [Start] says why the shard came. Work that other
// bots do on READY belongs here, because a resumed session gets no READY. f may run indefinitely; its context is
// canceled when the shard leaves this node.
func (b *Bot) OnStart(f func(*Task, Start) error) { b.starts = append(b.starts, f) }

// OnStop runs f, with a timeout of 5 s, when a shard leaves this node. It doesn't run if the process is killed.
func (b *Bot) OnStop(f func(*Task, Stop) error) { b.stops = append(b.stops, f) }

// leaderJob is a function of LeaderOnly.
type leaderJob struct {
	name string
	run  func(*Task) error
}

// LeaderOnly runs f on one node of the cluster at a time, under a lock of this name. If that node dies or loses contact
// with the cluster, f's context there ends, and then another node runs f. If f returns an error, it is retried after a
// wait, on any node. If f returns nil, it runs again only when the lock passes to another process.
func (b *Bot) LeaderOnly(name string, f func(*Task) error) {
	if name == "" {
		panic(errors.New("botnode: LeaderOnly: name is required"))
	}
	b.leaders = append(b.leaders, leaderJob{name, f})
}

// WithLock runs f while this process holds a named lock of the bot. It waits for the lock until ctx is done. f's
// context ends when the lock is lost, which happens when the process stops or loses contact with the cluster; writes
// through f's Store are refused from that moment on, whether f has noticed or not.
func (b *Bot) WithLock(ctx context.Context, name string, f func(*Task) error) error {
	rt, n, err := b.running()
	if err != nil {
		return err
	}
	if b.process.opening.Load() {
		return errOpening
	}
	return rt.underLock(ctx, n, "lock/"+name, f)
}

func (rt *runtime) underLock(ctx context.Context, n *node.Node, name string, f func(*Task) error) error {
	held, err := n.Lock(ctx, rt.name, name)
	if err != nil {
		return fmt.Errorf("botnode: %s: %w", name, err)
	}
	defer held.Release()
	both, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(held.Context(), func() { cancel(context.Cause(held.Context())) })()
	return f(&Task{Context: both, bot: rt.bot, lock: name, fence: held.Fence})
}

// startJobs starts the background work: the check for unreadable timers, and the functions of LeaderOnly.
func (rt *runtime) startJobs(n *node.Node) {
	rt.jobs.Repeat("timers", func(ctx context.Context) error {
		rt.watchTimers(ctx, n)
		return nil
	})
	for _, job := range rt.bot.leaders {
		run := func(ctx context.Context) error {
			return rt.underLock(ctx, n, "leader/"+job.name, func(t *Task) error {
				return jobs.Once(t, job.name, func() error { return job.run(t) })
			})
		}
		rt.jobs.Repeat(job.name, func(ctx context.Context) error { return n.UnlessOutdated(ctx, run) })
	}
}

// onLive runs the functions of OnStart. The node calls it when a shard has become live here.
func (rt *runtime) onLive(k fsm.ShardKey, t shard.Takeover) {
	rt.jobs.Live(k, hooks(rt.bot, rt.bot.starts, Start{
		Reason: StartReason(t.Why.String()), From: t.From.ID, Shard: int(k.Index), Shards: int(k.Layout),
		Gap: t.Gap, Replayed: t.Replayed,
	}))
}

// onGone runs the functions of OnStop. The node calls it when a shard has left.
func (rt *runtime) onGone(k fsm.ShardKey) {
	rt.jobs.Gone(k, hooks(rt.bot, rt.bot.stops, Stop{Shard: int(k.Index), Shards: int(k.Layout)}))
}

// hooks binds the program's functions to a Task and their argument.
func hooks[T any](b *Bot, fs []func(*Task, T) error, what T) (out []jobs.Hook) {
	for _, f := range fs {
		out = append(out, func(ctx context.Context) error { return f(&Task{Context: ctx, bot: b}, what) })
	}
	return out
}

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
