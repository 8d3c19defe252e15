package botnode

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/input/suggest"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

// On registers a handler for the events of type E, one of disgo's gateway
// event types, such as gateway.EventMessageCreate. The name identifies the
// handler in the replicated journal: each handler acknowledges an event under
// its name, and a name must not be given to another handler later.
//
// Parts of an event that disgo can't decode are left out where that is safe: see [Context.Decode].
//
// On panics if the name is taken or E is not an event.
func On[E gateway.EventData](b *Bot, name string, f func(*Context, E) error, opts ...Option) {
	event, err := eventName[E]()
	if err != nil {
		panic(err)
	}
	if f == nil {
		panic(fmt.Errorf("botnode: handler %q has no function", name))
	}
	b.register(name, event, func(c *Context) error {
		e, err := decodeAs[E](c)
		if err != nil {
			return err
		}
		return f(c, e)
	}, opts)
}

// OnRaw registers a handler for events of a type by its gateway name, such as
// "MESSAGE_CREATE", without decoding them: Context.Raw has Discord's JSON.
//
// It panics on an unknown event name, unless the handler has the option [Upcoming].
func OnRaw(b *Bot, name, event string, f func(*Context) error, opts ...Option) {
	b.register(name, event, f, opts)
}

// OnUpdate registers a handler for events that change or delete an object. The handler also gets the object as the
// cache held it before the event, decoded into Old. For a gateway.EventGuildMemberUpdate, for example, Old is
// discord.Member. old is nil if the cache did not hold the object. The old value is stored with the event in the
// replicated journal, so every run of the handler gets the same value, on any node.
//
// Old messages and presences need an entry in [Bot.Caches]. For a gateway.EventMessageDeleteBulk, Old is
// []discord.Message: the deleted messages that were cached, oldest first. For an update of a guild's emojis or
// stickers, it is []discord.Emoji or []discord.Sticker. For a channel, it may be discord.GuildChannel.
func OnUpdate[E gateway.EventData, Old any](
	b *Bot, name string, f func(c *Context, old *Old, e E) error, opts ...Option,
) {
	On(b, name, func(c *Context, e E) error {
		var old *Old
		if len(c.entry.Before) > 0 {
			old = new(Old)
			if err := payload.Unmarshal(c.entry.Before, old, c.Origin().Guild); err != nil {
				// The decoder's error is left out, since it quotes the payload.
				return fmt.Errorf(
					"%w: event %s (position %d): can't decode the object's cached state from before the event as %T",
					shard.ErrUnreadable, c.Event(), c.Position(), *old)
			}
		}
		return f(c, old, e)
	}, opts...)
	b.handlers[name].readsOld = true
}

// Option is a setting of one handler, or of commands, components and modals: see [Slash] and [Bot.With].
type Option func(*handler)

// Timeout bounds one attempt of the handler. The default is 30 s, or 15 minutes for a handler that has deferred its
// interaction. Time spent waiting for rate limits doesn't count. On timeout the handler's context is canceled. A
// handler that doesn't return within 5 s more is abandoned: its requests and writes are refused.
//
// A handler that runs out of time isn't retried, unless it has [Retries], or has spent most of its time waiting for
// Discord to answer.
func Timeout(d time.Duration) Option { return func(h *handler) { h.policy.Timeout = d } }

// Retries sets how often a failed handler is retried, and the wait before the first retry. The wait doubles each time,
// up to 100 times backoff. After the last retry the event becomes a dead letter for this handler: it is set aside, and
// an operator can list, retry or drop it with `botnode dead-letter`.
//
// Without this option the bot's setting max_attempts applies, the first wait is 100 ms, and a permanent error from
// Discord isn't retried.
func Retries(n int, backoff time.Duration) Option {
	return func(h *handler) {
		h.policy.Attempts = max(1, n+1)
		h.policy.Backoff = backoff
	}
}

// Filter skips the handler for the events for which want returns false. want gets Discord's JSON of the event, before
// anything is decoded. It runs on the node that reads the event from Discord, so it must be quick, and depend on
// nothing but the event.
func Filter(want func(raw []byte) bool) Option { return func(h *handler) { h.filter = want } }

// Upcoming lets [OnRaw] register a handler for an event that this version of botnode doesn't know. The status doesn't
// warn of a missing intent for such a handler.
func Upcoming() Option { return func(h *handler) { h.upcoming = true } }

// AnyAge lets the handler run for interactions whose three-second deadline has passed, as after an outage of the bot.
// Handlers without this option skip such interactions, since their users have seen an error. The deadline counts from
// the user's action, by Discord's clock. A skipped event counts as handled, and is counted in the metric
// botnode_interactions_skipped_total.
//
// A handler that has answered or deferred in time doesn't need this option. If its node dies, the next node runs it
// again: the repeated Defer succeeds, and follow-ups arrive for the 15 minutes in which the interaction's token is
// valid. Once Discord reports that the interaction has expired, no handler is retried.
func AnyAge() Option { return func(h *handler) { h.anyAge = true } }

// SetOptions gives options to a handler that is registered already. All commands, components and modals together are
// the handler named [InteractionsHandler], so the options of that handler are the defaults for all of them.
func (b *Bot) SetOptions(handler string, opts ...Option) {
	h := b.handlers[handler]
	if h == nil {
		panic(fmt.Errorf("botnode: unknown handler %q: register it before setting its options", handler))
	}
	for _, o := range opts {
		o(h)
	}
	h.checkFor(handler)
}

// Order selects which events a handler processes sequentially. Bot.Order sets it for all handlers, and the option
// InOrder for one.
type Order uint8

// The orders. In UsualOrder no event waits longer than a second: an event that takes longer, or fails, is overtaken by
// the next. ByGuild, ByChannel and ByUser are strict: an event waits until the event before it is done or has become a
// dead letter.
const (
	// UsualOrder starts interactions immediately, orders messages, reactions and typing by channel, and orders all
	// other events by guild.
	UsualOrder = Order(protocol.OrderUsual)
	// ByGuild handles the events of a guild one at a time, including interactions. If an event has several handlers,
	// they run one after the other.
	ByGuild = Order(protocol.OrderGuild)
	// ByChannel is like ByGuild for the events of a channel.
	ByChannel = Order(protocol.OrderChannel)
	// ByUser is like ByGuild for the events of one user, in all guilds of a shard.
	ByUser = Order(protocol.OrderUser)
	// Unordered events don't wait for other events.
	Unordered = Order(protocol.OrderNone)
)

// InOrder gives the handler an order of its own. It then waits only for handlers
// with the same order.
func InOrder(o Order) Option { return func(h *handler) { h.order = &o } }

// handler is a function that is registered under a name, with its options.
type handler struct {
	event    string
	run      HandlerFunc
	site     stack.Stack           // where it was registered
	filter   func(raw []byte) bool // nil for all events
	anyAge   bool                  // wants interactions that are too old to be answered
	readsOld bool                  // it is a handler of OnUpdate
	clicks   bool                  // see Clicks
	upcoming bool                  // see Upcoming
	policy   shard.HandlerPolicy
	order    *Order // nil for the bot's

	autoDefer, ephemeral bool // see AutoDefer
	commandOptions

	reads func(value []byte) error // tries to decode a timer's value; nil if this is no timer function

	// due returns the last time in (after, until] at which a schedule is due. It is nil for other handlers.
	due    func(after, until time.Time) (time.Time, bool)
	queued bool // see QueueRuns
}

// orderOf returns the order of a handler.
func (b *Bot) orderOf(h *handler) protocol.Order {
	if h.order != nil {
		return protocol.Order(*h.order)
	}
	return protocol.Order(b.Order)
}

func (b *Bot) register(name, event string, run HandlerFunc, opts []Option) {
	if name == "" {
		panic(errors.New("botnode: handler name is required"))
	}
	if _, taken := b.handlers[name]; taken {
		panic(fmt.Errorf("botnode: duplicate handler name %q", name))
	}
	if run == nil {
		panic(fmt.Errorf("botnode: handler %q has no function", name))
	}
	b.middlewareUsed = len(b.middleware)
	h := &handler{event: event, run: wrap(run, b.middleware), site: stack.Program()}
	for _, o := range opts {
		o(h)
	}
	h.checkFor(name)
	ours := event == fsm.EventTick || event == fsm.EventTimer
	if !ours && !h.upcoming {
		checkEvent(name, event)
	}
	b.handlers[name] = h
	if !ours {
		b.types[event] = append(b.types[event], name)
	}
}

// checkEvent refuses the name of an event that Discord doesn't have: its handler would wait
// for ever.
func checkEvent(name, event string) {
	if slices.Contains(discord.AllEvents(), event) {
		return
	}
	hint := "if Discord added this event recently, pass the option botnode.Upcoming() to skip this check"
	if upper := strings.ToUpper(event); slices.Contains(discord.AllEvents(), upper) {
		hint = "event names are upper case: use " + upper
	} else if near := suggest.Closest(event, discord.AllEvents()); near != "" {
		hint = "did you mean " + near + "? " + hint
	}
	panic(fmt.Errorf("botnode: handler %q: unknown event %q: %s", name, event, hint))
}

// eventName finds the gateway's name of a disgo event type.
func eventName[E gateway.EventData]() (string, error) {
	want := reflect.TypeFor[E]()
	for _, name := range discord.AllEvents() {
		if want == reflect.TypeFor[gateway.EventUnknown]() {
			break // disgo's type for every event that it doesn't know
		}
		if v := payload.Sample(name); v != nil && reflect.TypeOf(v) == want {
			return name, nil
		}
	}
	if want.Kind() == reflect.Pointer {
		return "", fmt.Errorf("botnode: %s is not a gateway event: use the struct type, not a pointer to it", want)
	}
	return "", fmt.Errorf("botnode: %s is not a gateway event: to handle an event that has no type, use OnRaw", want)
}

// interests lists the event types that the journal keeps for the bot, with their handlers.
func (b *Bot) interests() []fsm.Interest {
	var out []fsm.Interest
	for t, names := range b.types {
		out = append(out, fsm.Interest{Type: t, Handlers: slices.Clone(names)})
	}
	return out
}

// listening returns the names of the handlers that have the option Upcoming.
func (b *Bot) listening() (names []string) {
	for name, h := range b.handlers {
		if h.upcoming {
			names = append(names, name)
		}
	}
	return names
}

// HandlerFunc is a handler as middleware sees it: the event is in the Context.
type HandlerFunc func(*Context) error

// Middleware wraps every run of every handler that is registered after it. The middleware that was added first is the
// outermost. It may look at the Context, refuse the run with an error, or skip the run by returning nil, which
// acknowledges the event.
type Middleware func(next HandlerFunc) HandlerFunc

// Use adds middleware for all that is registered from here on: handlers, commands, components,
// modals, timers, schedules and answers. What was registered before runs without it.
func (b *Bot) Use(mw ...Middleware) { b.middleware = append(b.middleware, mw...) }

// wrap returns run inside of middleware.
func wrap(run HandlerFunc, middleware []Middleware) HandlerFunc {
	for _, mw := range slices.Backward(middleware) {
		run = mw(run)
	}
	return run
}

// wrapRoute wraps the function of an interaction in the middleware that was added after InteractionsHandler was
// registered. The earlier middleware already wraps InteractionsHandler itself.
func (b *Bot) wrapRoute(f func(*Interaction) error) func(*Interaction) error {
	b.middlewareUsed = len(b.middleware)
	if f == nil {
		return nil
	}
	run := wrap(func(c *Context) error {
		i := *c.routed
		i.Context = c
		return f(&i)
	}, b.middleware[b.routerMiddleware:])
	return func(i *Interaction) error {
		i.routed = i
		return run(i.Context)
	}
}
