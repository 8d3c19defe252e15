package botnode

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/routes"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard/protocol"
)

// Bot holds a program's handlers and options. It must be the same on every node. Register everything before Main; a
// Bot is not safe for concurrent use before that.
type Bot struct {
	// Intents are the gateway intents to ask for. Zero means DefaultIntents: all unprivileged
	// ones, and the privileged ones that the handlers need.
	Intents discord.Intents
	// Caches are the caches that the program needs, each with the maximum number of objects to keep, or 0 for no limit.
	// Messages and presences are cached only if they are listed here, and DefaultIntents then includes the privileged
	// intents that they need. A cluster that exists already keeps its cache configuration. If that differs from Caches,
	// its status shows the problem caches_differ, with the command that changes the configuration.
	Caches map[cache.Kind]int
	// Order is the order of events for handlers without the option InOrder. Zero is UsualOrder.
	Order Order
	// AllowedMentions controls who is pinged by messages and edits, unless they have AllowedMentions of their own. Nil
	// means the users that the text names and the author of a message that is replied to, but no role, @everyone or
	// @here.
	AllowedMentions *dgo.AllowedMentions
	// RESTOptions are options for the clients that [Context.REST] and [Bot.REST] return: a user agent, which must
	// begin with "DiscordBot", a logger, an HTTP client. The node always supplies the API address and the rate
	// limiter.
	RESTOptions []disgorest.ClientConfigOpt
	// UnreservedPrefixes lets the program use keys with these prefixes although they begin with "botnode/". It is for
	// a program that stored keys there before the prefix was reserved: see [ErrReservedKey].
	UnreservedPrefixes []string
	// ResendRequests makes a retried handler send its requests again, instead of receiving the stored responses of its
	// earlier runs. It is for a program that checks by itself what an earlier run has created.
	ResendRequests bool
	// RetryTimeouts retries a handler that has run out of time, even if it has no [Retries] of its own.
	RetryTimeouts bool
	// SkipVersionChecks turns off two checks for data from another version of the program. A command then runs even if
	// its options don't fit its definition. A timer or the answer to a question runs even if its stored value seems to
	// have a renamed field. Missing options and fields are zero. It is for a program that deals with that itself.
	SkipVersionChecks bool

	handlers   map[string]*handler // by name
	types      map[string][]string // event type -> names of its handlers
	middleware []Middleware        // wraps the handlers that are registered next
	starts     []func(*Task, Start) error
	stops      []func(*Task, Stop) error
	process    processHooks
	leaders    []leaderJob
	schedules  []protocol.Schedule
	settings   any                   // a pointer to the program's settings, or nil
	commands   []*cobra.Command      // the program's additions to the command line
	router     *routes.Table[*route] // routes interactions; nil if the bot handles none
	guilds     []snowflake.ID        // where the commands are registered; nil for globally
	unrouted   func(*Interaction) error
	questions  map[string]*answerFunction // the functions of OnAnswer, by name
	rt         atomic.Pointer[runtime]    // nil until the bot is attached to a node

	onError      func(*Interaction, error) error // nil for the usual message
	hideErrors   bool                            // OnError(nil) was called
	groups       []*Group                        // the groups in which something is registered
	userInstalls bool                            // a command has the option UserInstall

	routerMiddleware int // middleware[:routerMiddleware] wraps InteractionsHandler
	middlewareUsed   int // middleware[:middlewareUsed] wraps at least one function
}

// New returns a bot without handlers.
func New() *Bot {
	b := &Bot{handlers: make(map[string]*handler), types: make(map[string][]string)}
	b.registerAnnouncer()
	return b
}

// ErrNotRunning is returned by a Bot's methods that need a node, before the node has started.
var ErrNotRunning = errors.New("botnode: the bot's node has not started")

// running returns the bot's runtime and its node, or ErrNotRunning before the node has started.
func (b *Bot) running() (*runtime, *node.Node, error) {
	rt := b.rt.Load()
	if rt == nil {
		return nil, nil, ErrNotRunning
	}
	return rt, rt.node.Load(), nil
}

// Cache returns the bot's caches as they are on this node. Before the node has started every query returns
// ErrNotRunning.
func (b *Bot) Cache() *Cache {
	return &Cache{now: b.Now, read: func(f func(*cache.Cache)) error {
		rt, _, err := b.running()
		if err != nil {
			return err
		}
		return rt.readCache(f)
	}}
}

// Now returns the time that timers, schedules and expiring keys use. That is the machine's time, unless the machine's
// clock disagrees with the clocks of a majority of the nodes, or a test has advanced the clock.
func (b *Bot) Now() time.Time {
	if rt := b.rt.Load(); rt != nil {
		return rt.now()
	}
	return time.Now()
}

// Shards returns the number of the bot's shards, 0 before it is known.
func (b *Bot) Shards() (n int) {
	if rt, nd, err := b.running(); err == nil {
		_, _ = nd.Bot(rt.name, func(bot *fsm.Bot) { n = int(bot.Layout) })
	}
	return n
}

// asHandlersNeed is a placeholder bit for the privileged intents that the bot's handlers need.
// It is never sent to Discord.
const asHandlersNeed discord.Intents = 1 << 63

// DefaultIntents is what a Bot without Intents asks for: all unprivileged intents, and the privileged
// ones that its handlers need. Handlers of messages need MessageContent, handlers of members who join
// or leave need GuildMembers, and handlers of presences need GuildPresences.
func DefaultIntents() discord.Intents { return discord.IntentsDefault | asHandlersNeed }

// intents returns the intents that the bot asks the gateway for.
func (b *Bot) intents() discord.Intents {
	want := b.Intents
	if want == 0 {
		want = DefaultIntents()
	}
	if want&asHandlersNeed != 0 {
		want = want&^asHandlersNeed | b.privileged()
	}
	return want
}

// privileged returns the privileged intents that the bot's handlers and caches need.
func (b *Bot) privileged() discord.Intents {
	out := b.cacheIntents()
	for event := range b.types {
		out |= discord.Privileged(event)
	}
	return out
}

// cachePolicies converts Bot.Caches to the form that the cluster's configuration uses.
func (b *Bot) cachePolicies() map[string]fsm.CachePolicy {
	if len(b.Caches) == 0 {
		return nil
	}
	out := make(map[string]fsm.CachePolicy, len(b.Caches))
	for kind, most := range b.Caches {
		switch {
		case !slices.Contains(cache.Kinds(), kind):
			panic(fmt.Errorf("botnode: Bot.Caches: unknown kind %d: use a constant such as cache.Messages", kind))
		case most < 0:
			panic(fmt.Errorf("botnode: Bot.Caches: invalid limit %d for %s: use 0 for no limit", most, kind))
		case most == 0:
			out[kind.String()] = fsm.CachePolicy{Mode: "on"}
		default:
			out[kind.String()] = fsm.CachePolicy{Mode: "bounded", MaxCount: most}
		}
	}
	return out
}

// oldValueReaders names the handlers of [OnUpdate], by the cache that their old values come from.
func (b *Bot) oldValueReaders() map[cache.Kind][]string {
	out := make(map[cache.Kind][]string)
	for name, h := range b.handlers {
		if kind, ok := cache.KindBefore(h.event); ok && h.readsOld {
			out[kind] = append(out[kind], name)
		}
	}
	for _, names := range out {
		slices.Sort(names)
	}
	return out
}

// cacheIntents returns the privileged intents without which the program's caches would be useless.
func (b *Bot) cacheIntents() (out discord.Intents) {
	if _, ok := b.Caches[cache.Messages]; ok {
		out |= discord.IntentMessageContent
	}
	if _, ok := b.Caches[cache.Presences]; ok {
		out |= discord.IntentGuildPresences
	}
	return out
}
