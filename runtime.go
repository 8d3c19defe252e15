package botnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"go.uber.org/zap"

	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/commands"
	"github.com/botnode/botnode/internal/drafts"
	"github.com/botnode/botnode/internal/interactions"
	"github.com/botnode/botnode/internal/jobs"
	"github.com/botnode/botnode/internal/payload"
	"github.com/botnode/botnode/internal/restclient"
	"github.com/botnode/botnode/internal/seldom"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard"
)

// runtime runs a Bot's handlers on one node.
type runtime struct {
	bot  *Bot
	name string // the bot's name in the cluster; set before the node starts
	node atomic.Pointer[node.Node]
	// drafts are the handlers' uncommitted reads and writes of the store.
	drafts *drafts.Drafts
	// filters lists the handlers that have a filter, by event.
	filters map[string][]string
	// silent throttles the warnings about commands that return without an answer.
	silent seldom.Log[string]
	// jobs is what the program does outside of handlers.
	jobs *jobs.Jobs
}

var _ shard.Handlers = (*runtime)(nil)

func newRuntime(b *Bot, name string) *runtime {
	rt := &runtime{bot: b, name: name, filters: b.filtersByEvent()}
	rt.drafts = drafts.New(rt.readBot, rt.changed, rt.now)
	rt.jobs = jobs.New(rt.log)
	return rt
}

// named takes the name that the configuration file gives the bot.
func (rt *runtime) named(name string) { rt.name = name }

// attach gives the runtime its node, before the node starts.
func (rt *runtime) attach(n *node.Node) {
	rt.node.Store(n)
	rt.bot.rt.Store(rt)
	rt.startJobs(n)
}

// close ends what the runtime started.
func (rt *runtime) close() {
	rt.silent.Close()
	rt.jobs.Close()
}

var errDetached = errors.New("botnode: the node is starting")

func (rt *runtime) rest() (http.RoundTripper, string, error) {
	n := rt.node.Load()
	if n == nil {
		return nil, "", errDetached
	}
	return n.REST(rt.name)
}

// readBot shows the bot's state on this node, if there is one.
func (rt *runtime) readBot(f func(*fsm.Bot)) {
	if n := rt.node.Load(); n != nil {
		_, _ = n.Bot(rt.name, func(b *fsm.Bot) { f(b) })
	}
}

// now reads the node's wall clock, which tests can advance.
func (rt *runtime) now() time.Time {
	if n := rt.node.Load(); n != nil {
		return n.Now()
	}
	return time.Now()
}

// changed returns a channel that is closed at the next change of the state.
func (rt *runtime) changed() <-chan struct{} {
	if n := rt.node.Load(); n != nil {
		return n.Changed()
	}
	return nil
}

func (rt *runtime) log() *zap.Logger {
	if n := rt.node.Load(); n != nil {
		return n.Logger().With(zap.String("bot", rt.name))
	}
	return zap.NewNop()
}

// Policy implements shard.Handlers.
func (rt *runtime) Policy(handler string) (p shard.HandlerPolicy) {
	if h := rt.bot.handlers[handler]; h != nil {
		p = h.policy
		p.Order = rt.bot.orderOf(h)
		if !h.anyAge {
			p.Window = interactions.AnswerWindow
		}
	}
	return p
}

// Skips implements shard.Skipper by the handlers' filters.
func (rt *runtime) Skips(event string, raw []byte) (names []string) {
	f := rt.filters[event]
	for i, name := range f {
		if !rt.wanted(name, raw) {
			continue
		}
		// This handler wants the event, so the shared list won't do.
		names = slices.Clone(f[:i])
		for _, name := range f[i+1:] {
			if !rt.wanted(name, raw) {
				names = append(names, name)
			}
		}
		return names
	}
	return f
}

// wanted runs a handler's filter. A panic counts as true: the filter then panics again in the
// handler's turn, where that is reported.
func (rt *runtime) wanted(name string, raw []byte) (yes bool) {
	defer func() {
		if recover() != nil {
			yes = true
		}
	}()
	return rt.bot.handlers[name].filter(raw)
}

// filtersByEvent lists the handlers that have filters, sorted.
func (b *Bot) filtersByEvent() map[string][]string {
	all := make(map[string][]string)
	for event, names := range b.types {
		for _, name := range names {
			if h := b.handlers[name]; h.filter != nil && name != answerListener {
				all[event] = append(all[event], name)
			}
		}
		slices.Sort(all[event])
	}
	return all
}

// Handle implements shard.Handlers.
func (rt *runtime) Handle(ctx context.Context, d shard.Delivery) shard.Outcome {
	h, ok := rt.bot.handlers[d.Handler]
	switch {
	case !ok:
		return shard.Outcome{Err: fmt.Errorf("%w: %q", shard.ErrNoHandler, d.Handler)}
	case h.skips(d.Entry, d.Repeat, time.Now()):
		return shard.Outcome{Late: true}
	case h.filter != nil && !h.filter(d.Entry.Raw):
		return shard.Outcome{}
	}
	var c *Context
	out, done := rt.drafts.Handle(ctx, d.Entry, d.Handler, func(t *drafts.Turn) shard.Outcome {
		attempt := rest.NewAttempt(rest.AttemptOptions{
			Bot: d.Entry.Bot, SID: stream(d.Entry), Seq: uint64(d.Entry.S), Handler: d.Handler, Gate: t.Gate(d.Gate),
		})
		c = &Context{
			Context: rest.WithAttempt(ctx, attempt), rt: rt, entry: d.Entry, handler: d.Handler,
			attempt: d.Attempt, repeat: d.Repeat, kv: KV{t},
		}
		c.api = restclient.Turn{Context: c, Node: rt.rest, Request: t.Request}
		return c.run(h, func() error { return attempt.Wait(ctx) })
	})
	if done {
		rt.checkAnswered(c)
	}
	return out
}

// run runs a handler once. settled waits until its requests have their answers.
func (c *Context) run(h *handler, settled func() error) shard.Outcome {
	err := h.run(c)
	if err != nil && c.api.Late() {
		// A retry would be late too, and would hold up the events behind it.
		return shard.Outcome{Late: true}
	}
	if err == nil { // don't acknowledge while requests are in flight
		err = settled()
	}
	if err != nil {
		// The error is logged and stored with the entry, so tokens in URLs are removed.
		return shard.Outcome{Err: rest.Redact(err), Postpone: c.api.Postponed()}
	}
	return shard.Outcome{}
}

// Command returns the name under which an interaction's function is registered: a command's
// path, or else a kind and a pattern. It is "" for unrouted interactions and other handlers.
func (rt *runtime) Command(e *fsm.Entry, handler string) string {
	if handler != InteractionsHandler || rt.bot.router == nil {
		return ""
	}
	v, _ := payload.Decode(e.Type, e.Raw)
	x, _ := v.(gateway.EventInteractionCreate) // without an interaction if it can't be read
	r, _ := rt.bot.router.Find(x.Interaction)
	return r.Name
}

// checkAnswered warns of a command that returned without an answer. Repeated turns are exempt,
// since an earlier turn may have answered.
func (rt *runtime) checkAnswered(c *Context) {
	if c.command == "" || c.repeat || c.announced || c.api.Answered() {
		return
	}
	rt.silent.Add(c.command, func(times int) {
		rt.log().Warn("a command returned without an answer: Discord tells its user that the bot did not respond",
			zap.String("code", "interaction_unanswered"), zap.String("command", c.command), zap.Int("times", times))
	})
}

// lead runs while this node leads the cluster. It registers the program's commands with
// Discord, and drops the dead letters of expired interactions.
func (rt *runtime) lead(ctx context.Context, n *node.Node, log *zap.Logger) {
	sweeper := interactions.Sweeper{Bot: rt.name, Node: n, Log: log, Skips: func(name string, e *fsm.Entry, now time.Time) bool {
		h := rt.bot.handlers[name]
		return h != nil && h.skips(e, false, now)
	}}
	rt.jobs.Go(func() { sweeper.Run(ctx) })
	keeper := commands.Keeper{Bot: rt.name, Node: n, Log: log, Guilds: rt.bot.guilds}
	if r := rt.bot.router; r != nil {
		keeper.Defined = r.Defined
	}
	keeper.Run(ctx)
}
