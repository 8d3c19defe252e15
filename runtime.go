package botnode

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/commands"
	"github.com/botnode/botnode/internal/author/drafts"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/author/jobs"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/author/refusal"
	"github.com/botnode/botnode/internal/author/restclient"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard"
)

// runtime runs a Bot's handlers on one node. It is the link between the author's API and the node: the node calls
// Handle for each event and handler, and the runtime builds the Context, runs the function and reports the outcome.
type runtime struct {
	bot  *Bot
	name string // the bot's name in the cluster; set before the node starts
	node atomic.Pointer[node.Node]
	// drafts are the handlers' uncommitted reads and writes of the store.
	drafts *drafts.Drafts
	// filters lists the handlers that have a filter, by event.
	filters map[string][]string
	// decoded caches the decoded form of recent events that several handlers want.
	decoded payload.Recent
	// commandWarnings throttles the warnings about commands that return without an answer, or are outdated.
	commandWarnings logthrottle.Log[string]
	// jobs is what the program does outside of handlers.
	jobs *jobs.Jobs
	// warnings throttles the warnings about the use of the store and of patterns, by message.
	warnings logthrottle.Log[string]
	// mentions adds the bot's default AllowedMentions to messages that have none.
	mentions *restclient.Mentions
	// deferrals defers interactions that would expire otherwise.
	deferrals interactions.Deferrals
	// interactionRuns are the runs of handlers for interactions that are in progress.
	interactionRuns interactionRuns
	// httpClient is the HTTP client from the bot's RESTOptions, or nil.
	httpClient *http.Client
	// owners are the owners of the application, once OwnerOnly has asked Discord for them.
	owners atomic.Pointer[knownOwners]
}

var _ shard.Handlers = (*runtime)(nil)

func newRuntime(b *Bot, name string) *runtime {
	rt := &runtime{bot: b, name: name, filters: b.filtersByEvent()}
	rt.drafts = drafts.New(drafts.Node{
		State: rt.readBot, Changed: rt.changed, Generation: rt.generation, Wall: rt.now,
	})
	rt.jobs = jobs.New(rt.log)
	rt.mentions = restclient.NewMentions(b.AllowedMentions, rt.warnMentionSuppressed)
	rt.httpClient = restclient.Options(b.RESTOptions).HTTPClient()
	return rt
}

// named takes the name that the configuration file gives the bot.
func (rt *runtime) named(name string) { rt.name = name }

// attach gives the runtime its node, before the node starts.
func (rt *runtime) attach(n *node.Node) {
	rt.deferrals.Excused = n.Excused
	rt.node.Store(n)
	n.CountWaitingUsers(rt.countWaitingUsers)
	rt.bot.rt.Store(rt)
	rt.warnUnusedMiddleware()
	rt.warnLiteralBraces()
	rt.warnIgnoredOptions()
	rt.startJobs(n)
}

// close ends what the runtime started.
func (rt *runtime) close() {
	rt.commandWarnings.Close()
	rt.warnings.Close()
	rt.deferrals.Close()
	rt.jobs.Close()
}

var errStarting = errors.New("botnode: the node is still starting")

// rest returns the transport that every request of the program passes, and the API's address.
func (rt *runtime) rest() (http.RoundTripper, string, error) {
	n := rt.node.Load()
	if n == nil {
		return nil, "", errStarting
	}
	trip, api, err := n.REST(rt.name)
	if err != nil {
		return nil, "", err
	}
	trip = ownChanges{node: n, bot: rt.name, next: trip}
	return rt.mentions.Wrap(restclient.Through(rt.httpClient, trip)), api, nil
}

func (rt *runtime) warnMentionSuppressed() {
	rt.log().Warn("suppressed a ping of a role, @everyone or @here in a message (logged only once)",
		zap.String("code", "mention_held_back"),
		zap.String("hint", "to allow the ping, set AllowedMentions on the message, or on the Bot for all messages"))
}

// readBot calls f with the bot's replicated state. It does nothing if this node doesn't have that state yet.
func (rt *runtime) readBot(f func(*fsm.Bot)) {
	if n := rt.node.Load(); n != nil {
		_, _ = n.Bot(rt.name, func(b *fsm.Bot) { f(b) })
	}
}

// wall reads the clock by which the age of events is measured. Tests don't advance this clock.
func (rt *runtime) wall() time.Time {
	if n := rt.node.Load(); n != nil {
		return n.Wall()
	}
	return time.Now()
}

// wallFor is wall, minus the time that a test doesn't count toward the age of the interaction e.
func (rt *runtime) wallFor(e *fsm.Entry) time.Time {
	now := rt.wall()
	if n := rt.node.Load(); n != nil {
		return now.Add(-n.Excused(time.UnixMilli(e.At)))
	}
	return now
}

// distance returns what the bot's last requests have shown about the time to Discord, and about its clock.
func (rt *runtime) distance() deferral.Distance {
	if n := rt.node.Load(); n != nil {
		return n.Distance(rt.name)
	}
	return deferral.Distance{}
}

// now reads the clock of timers and expiring keys. Tests can advance this clock.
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

// generation returns the generation of this node's state.
func (rt *runtime) generation() (generation uint64) {
	if n := rt.node.Load(); n != nil {
		n.View(func(s *fsm.State) { generation = s.Generation })
	}
	return generation
}

func (rt *runtime) log() *zap.Logger {
	if n := rt.node.Load(); n != nil {
		return n.Logger().With(zap.String("bot", rt.name))
	}
	return zap.NewNop()
}

// Policy implements shard.Handlers.
func (rt *runtime) Policy(handler string) shard.HandlerPolicy {
	return rt.bot.policyOf(rt.bot.handlers[handler])
}

// PolicyFor is Policy with the options of the command that an entry is routed to.
func (rt *runtime) PolicyFor(e *fsm.Entry, handler string) shard.HandlerPolicy {
	return rt.bot.policyOf(rt.bot.handlerFor(e, handler))
}

func (b *Bot) policyOf(h *handler) (p shard.HandlerPolicy) {
	if h != nil {
		p = h.policy
		p.Order = b.orderOf(h)
		p.FinalTimeout = p.Attempts == 0 && !b.RetryTimeouts
		if !h.anyAge {
			p.Window = interactions.AnswerWindow
		}
	}
	return p
}

// Skips implements shard.Skipper: it returns the handlers whose filters reject the event.
func (rt *runtime) Skips(event string, raw []byte) (names []string) {
	f := rt.filters[event]
	for i, name := range f {
		if !rt.wanted(name, raw) {
			continue
		}
		// At least one handler wants the event, so the shared list f can't be returned as it is.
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

// wanted runs a handler's filter. A panic counts as true: the filter then panics again in the handler's run, where
// that is reported.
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

// Handle implements shard.Handlers: it makes one attempt at running a handler for an event. Within that attempt, the
// handler runs again if what it has read from the store turns out to be stale.
func (rt *runtime) Handle(ctx context.Context, d shard.Delivery) shard.Outcome {
	h := rt.bot.handlerFor(d.Entry, d.Handler)
	switch {
	case h == nil:
		return shard.Outcome{Err: fmt.Errorf("%w: %q", shard.ErrNoHandler, d.Handler)}
	case h.filter != nil && !h.filter(d.Entry.Raw):
		d.Notes.Skip(story.Filtered)
		return shard.Outcome{}
	}
	var c *Context
	var attempt *rest.Attempt
	failed := true
	expired := false
	defer func() { // also if the handler panics
		if c != nil {
			c.endRun(h, failed && !expired && mayRunAgainHere(d))
		}
		if failed {
			keepAnswers(attempt)
		}
	}()
	out, done := rt.drafts.Handle(ctx, d.Entry, d.Handler, func(t *drafts.Txn) shard.Outcome {
		isFirstRun := c == nil
		if !isFirstRun {
			d.Notes.Restart()
		}
		attempt = rt.newAttempt(d, t)
		t.OnCommit = attempt.Discard
		c = rt.newContext(ctx, d, t, attempt)
		c.steps.gate = d.Steps
		c.attempts = d.Attempts
		t.OnRerun = c.warnOfSlowRerun
		t.OnWait = c.warnOfWait
		c.autoDefer = h.autoDefer
		c.reply.private.Store(h.ephemeral)
		c.surviveDeletedDeferral(h)
		if isFirstRun {
			if err := c.checkDeadlineBeforeRun(h); err != nil {
				return outcomeWithoutRun(err, d.Crashes)
			}
		}
		c.planDeferral(h, d.Gate)
		if err := c.checkEarlierCrash(h, d.Crashes); err != nil {
			return shard.Outcome{Err: err}
		}
		return c.run(h, func() error { return attempt.Wait(ctx) })
	})
	failed = !done
	expired = out.Late
	if done && out.Settle == nil {
		attempt.Discard() // nothing can refuse this outcome
	}
	if done {
		rt.checkAnswered(c)
	}
	if c.givesUp(h, &out) {
		if err := c.giveUp(out.Err); err != nil {
			return shard.Outcome{Err: err, Postpone: time.Second}
		}
	}
	return out
}

// mayRunAgainHere reports whether this node still has the delivery's event, so that it would run a retry itself.
func mayRunAgainHere(d shard.Delivery) bool {
	return d.Gate == nil || d.Gate() == nil || errors.Is(d.Gate(), shard.ErrFinishing)
}

// newContext returns the Context of one run of a handler.
func (rt *runtime) newContext(ctx context.Context, d shard.Delivery, t *drafts.Txn, attempt *rest.Attempt) *Context {
	c := &Context{
		Context: t.WithContext(rest.WithAttempt(ctx, attempt)), rt: rt, entry: d.Entry, handler: d.Handler,
		attempt: d.Attempt, excused: d.Excused, repeat: d.Repeat, urgent: d.Urgent, kv: KV{txn: t},
	}
	c.api = restclient.RunClient{
		Context: c, Transport: rt.rest, BeforeRequest: t.BeforeRequest, Options: rt.bot.RESTOptions, Notes: d.Notes,
		Sequence: c.stepRequests,
	}
	c.api.OnDeferred = func() {
		c.reply.extended.Store(true)
		if d.Extend != nil {
			d.Extend(interactions.TokenWindow - failureNoticeTime - c.Age())
		}
	}
	if d.Handler == InteractionsHandler {
		c.api.BeforeAnswer = c.beforeAnswer
		c.api.OnAnswer = c.noteReply
	}
	if d.Handler == answerer {
		c.api.BeforeAnswer = c.beforePendingAnswer
	}
	return c
}

// newAttempt returns the object that identifies the requests of one run of a handler, so that the requests of a later
// run are recognized as repeats.
func (rt *runtime) newAttempt(d shard.Delivery, t *drafts.Txn) *rest.Attempt {
	o := rest.AttemptOptions{
		Bot: d.Entry.Bot, SID: d.Entry.Stream(), Seq: uint64(d.Entry.S), Handler: d.Handler, Gate: t.Gate(d.Gate),
		Waits: d.Waits,
	}
	if !rt.bot.ResendRequests {
		o.Event = d.Entry.Pos
	}
	return rest.NewAttempt(o)
}

// keepAnswers stores the answers that a failed run has got from Discord. It first waits a little for requests that are
// still in flight, since the next run may be on another node.
func keepAnswers(a *rest.Attempt) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = a.Wait(ctx) // later answers are stored when they come
	a.Remember()
}

// run runs a handler once. settled waits until its requests have their answers.
func (c *Context) run(h *handler, settled func() error) shard.Outcome {
	c.late = c.overdue()
	if c.entry.Type == discord.EventInteractionCreate {
		c.rt.interactionRuns.add(c, h)
		defer c.rt.interactionRuns.remove(c)
	}
	err := h.run(c)
	c.deferIfAnswerHasFailed(err)
	c.recordModal()
	if e := asUserError(err); e != nil {
		err = c.handleUserError(e)
	}
	if err != nil && c.api.Late() {
		// A retry would be late too, and would hold up the events behind it.
		return shard.Outcome{Late: true}
	}
	if err == nil {
		if err := c.checkDeadlineBeforeCommit(h); err != nil {
			return deadlineOutcome(err)
		}
		err = c.announceAnswers()
	}
	if err == nil && !c.autoDefer && !c.api.Answered() && len(c.answers) == 0 {
		err = c.withdrawDeferral()
	}
	if err == nil { // don't acknowledge while requests are in flight
		err = settled()
		if errors.Is(err, context.DeadlineExceeded) && c.knowsItIsFinal.Load() {
			err = nil // no later run needs those answers, and the error would discard a refund
		}
	}
	if err != nil {
		return c.failedOutcome(h, err)
	}
	c.coverMissedTicks(h)
	return shard.Outcome{}
}

func (c *Context) failedOutcome(h *handler, err error) shard.Outcome {
	return shard.Outcome{Err: h.failure(err), Postpone: c.api.Postponed(), Waited: c.api.Waited()}
}

// Command returns the name under which an interaction's function is registered: a command's
// path, or else a kind and a pattern. It is "" for unrouted interactions and other handlers.
func (rt *runtime) Command(e *fsm.Entry, handler string) string {
	if handler != InteractionsHandler || rt.bot.router == nil {
		return ""
	}
	r, _ := rt.bot.router.Find(e.Raw)
	return r.Name
}

// checkAnswered warns of a command that returned without an answer. Repeated runs are exempt, since an earlier run may
// have answered.
func (rt *runtime) checkAnswered(c *Context) {
	if c.command == "" || c.repeat || len(c.answers) > 0 || c.api.Answered() {
		return
	}
	at := logthrottle.Now()
	rt.commandWarnings.Add(c.command, func(times int) {
		log := rt.log().With(append(shard.OriginFields(c.entry), zap.Uint64("pos", c.entry.Pos))...)
		log.Warn("command returned without responding: Discord shows the user that the application did not respond",
			zap.String("code", "interaction_unanswered"), zap.String("command", c.command), zap.Int("times", times), at)
	})
}

// lead runs while this node leads the cluster. It registers the program's commands with
// Discord, and drops the dead letters of expired interactions and old refusals.
func (rt *runtime) lead(ctx context.Context, n *node.Node, log *zap.Logger) {
	expired := func(name string, e *fsm.Entry, now time.Time) bool {
		h := rt.bot.handlerFor(e, name)
		return h != nil && !h.anyAge && interactions.Expired(e, now)
	}
	sweeper := interactions.Sweeper{Bot: rt.name, Node: n, Log: log, Expired: expired}
	rt.jobs.Go(func() { sweeper.Run(ctx) })
	rt.jobs.Go(func() { refusal.Sweep(ctx, n, rt.name) })
	syncer := commands.Syncer{Bot: rt.name, Node: n, Log: log, Guilds: rt.bot.guilds, Defined: rt.bot.definitions()}
	syncer.Run(ctx)
}

var _ shard.Locator = (*runtime)(nil)

// Site implements shard.Locator: it returns where in the program the function for an entry was registered.
func (rt *runtime) Site(e *fsm.Entry, handler string) stack.Stack {
	if handler == InteractionsHandler && rt.bot.router != nil {
		if r, found := rt.bot.router.Find(e.Raw); found {
			return r.Do.site
		}
	} else if h := rt.bot.handlers[handler]; h != nil {
		return h.site
	}
	return nil
}

// rules returns the version of the cluster's rules that is in force, or 0 before the node has started. That version
// rises only when every node knows it, so it tells which features all nodes have.
func (rt *runtime) rules() (rules uint64) {
	if n := rt.node.Load(); n != nil {
		n.View(func(s *fsm.State) { rules = s.Rules })
	}
	return rules
}
