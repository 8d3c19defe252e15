package botnode

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/disgoorg/disgo/gateway"
	"github.com/disgoorg/snowflake/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/exp/zapslog"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/payload"
	"github.com/botnode/botnode/internal/author/restclient"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/internal/hosts/journald"
	"github.com/botnode/botnode/shard"
)

// Context is the context of one run of a handler for one event. It is canceled when another node takes the event over,
// when the handler times out, or when the node stops.
//
// A handler may run more than once for an event: after an error, after a conflict in the store, or on another node
// after a failover. Each run gets a new Context.
type Context struct {
	context.Context

	rt      *runtime
	entry   *fsm.Entry
	handler string
	attempt uint32 // from 1
	excused uint32 // how many earlier attempts ended without a failure
	urgent  bool   // a person waits for the event to be handled
	repeat  bool   // an earlier attempt may have had an effect
	kv      KV     // the store for botnode's own code, which may use reserved keys
	api     restclient.RunClient
	command string // the registered name that an interaction was routed to
	timers  int    // counts the timers of this run, for their default keys
	// answers are the announcements that the interaction gets once this run has committed.
	answers []announcement
	sending *announcement // the announcement that this run sends, if it is such a run
	rand    *rand.Rand    // made by Rand

	attempts  shard.Attempts // nil if failed is set
	steps     runSteps
	reply     replyState
	autoDefer bool // the handler has the option AutoDefer
	failed    bool // this Context reports a failure, after the handler's last run
	// acknowledged means that a check of the deadline has found that Discord has a first answer.
	acknowledged bool
	// hasPendingAnswer means that the run has announced its interaction's first answer, and has returned.
	hasPendingAnswer bool
	// knowsItIsFinal is the last result of IsFinal.
	knowsItIsFinal atomic.Bool

	late   time.Duration // see Late
	routed *Interaction  // carries the Interaction through middleware, which takes only a Context
}

var _ context.Context = (*Context)(nil)

// Event returns the event's gateway name, such as "MESSAGE_CREATE".
func (c *Context) Event() string { return c.entry.Type }

// Raw returns Discord's JSON of the event. It must not be changed.
func (c *Context) Raw() []byte { return c.entry.Raw }

// Decode returns the event in disgo's type, as the handlers of [On] get it.
//
// Discord sometimes adds kinds of channels and other objects before disgo knows them. Decode deals with what disgo
// can't read as follows:
//
//   - In a list of channels, threads, members, emojis and the like, the unreadable objects are left out. So a
//     GUILD_CREATE still has the rest.
//   - If an interaction comes from a forum, a media channel, a category, or a channel of a new kind, that channel is
//     given as a text channel. A private channel without a recipient gets a recipient without a name.
//   - The use of a component of a new kind, such as an item of an overflow menu, is given as a click on a button.
//   - If a member's roles were sent as objects, the member gets the ids of those roles.
//   - Any other unreadable event gives an error that names the field. A handler that returns this error isn't run
//     again: the event becomes a dead letter at once, which a program with a newer botnode can retry. An interaction is
//     dropped instead, since it would have expired by then.
//
// Decode gives each object its guild, and reads what disgo's own decoding misses, such as poll votes and a role's tags.
//
// If a user clicks a follow-up message of a command, Decode fills in that message's field Interaction, because botnode
// may have sent the follow-up in place of the first answer.
//
// [Context.Raw] has everything as Discord sent it, and handlers of [OnRaw] get every event.
func (c *Context) Decode() (gateway.EventData, error) { return decodeAs[gateway.EventData](c) }

func decodeAs[E gateway.EventData](c *Context) (E, error) {
	e := payload.Event{Pos: c.entry.Pos, Type: c.entry.Type, Raw: c.entry.Raw, Shared: len(c.entry.Handlers) > 1}
	if e.Type == discord.EventInteractionCreate {
		e.Raw, _ = deferral.CompleteMessage(e.Raw, "message")
	}
	event, err := payload.DecodeAs[E](&c.rt.decoded, e)
	if err != nil {
		err = fmt.Errorf("%w: %w; upgrade botnode, or use OnRaw to get the raw JSON", shard.ErrUnreadable, err)
	}
	return event, err
}

// Before returns the object that an update or a deletion changed, as it was cached
// before the event, in Discord's JSON. It is nil if the object wasn't cached. For a bulk
// deletion it is a list of messages, and for an update of a guild's emojis or stickers the list of those.
func (c *Context) Before() []byte { return c.entry.Before }

// Shard returns the shard that the event came from, and the number of shards.
func (c *Context) Shard() (index, total int) {
	return int(c.entry.Shard.Index), int(c.entry.Shard.Layout)
}

// Age returns how long ago the event was read from Discord. It compares this node's clock with the clock of the node
// that read the event.
func (c *Context) Age() time.Duration {
	return max(0, c.rt.wall().Sub(time.UnixMilli(c.entry.At)))
}

// Attempt returns the number of the handler's current attempt at the event, starting at 1. A move to another node also
// counts as an attempt, but uses up none of the handler's [Retries].
func (c *Context) Attempt() int { return int(c.attempt) }

// Replayed reports whether an earlier run of the handler for this event may have had an effect outside of the store.
// That is the case if the earlier run failed, if its process died, or if it waited for a Discord rate limit. It is also
// the case for a dead letter that is retried.
func (c *Context) Replayed() bool { return c.repeat }

// Key identifies this handler and this event, and is the same in every attempt. It has 24 characters that are safe in a
// URL. Give it to other services as an idempotency key.
//
// Don't send values from the store with this key. If the handler runs again, the service keeps the values of the first
// run, while the store keeps those of the last run. Send such values from a timer that the handler sets. For SQL
// databases, package botnodesql offers both ways.
func (c *Context) Key() string {
	h := sha256.New()
	for _, part := range []string{c.entry.Bot, c.entry.Stream(), strconv.FormatInt(c.entry.S, 10), c.handler} {
		_, _ = fmt.Fprintf(h, "%d:%s", len(part), part) // a hash never fails
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))[:24]
}

// Scheduled returns the time at which a function of [Bot.Every], [Bot.Cron] or [NewTimer] was due. For other handlers
// it returns the zero time.
func (c *Context) Scheduled() time.Time {
	if c.entry.Type != fsm.EventTick && c.entry.Type != fsm.EventTimer {
		return time.Time{}
	}
	return time.UnixMilli(c.entry.S)
}

// Rand returns a source of random numbers that gives the same numbers in each attempt at the event. So if a handler
// sends a number to Discord and its node dies, the next attempt stores that same number. Inside a [Step], Rand returns
// a separate source for that step. The source is not for concurrent use, and not for secrets.
func (c *Context) Rand() *rand.Rand {
	if call := c.steps.current.Get(); call != nil && call.apart {
		if call.rand == nil {
			call.rand = newRand(call.step.key)
		}
		return call.rand
	}
	if c.rand == nil {
		c.rand = newRand(c.Key())
	}
	return c.rand
}

func newRand(seed string) *rand.Rand { return rand.New(rand.NewChaCha8(sha256.Sum256([]byte(seed)))) }

// Logger returns the node's logger, with fields for the handler, the event and its position, the guild, the channel,
// the user, and the command.
func (c *Context) Logger() *slog.Logger {
	fields := []zap.Field{
		zap.String("handler", c.handler), zap.String("event", c.entry.Type), zap.Uint64("pos", c.entry.Pos),
	}
	fields = append(fields, shard.OriginFields(c.entry)...)
	if c.command != "" {
		fields = append(fields, zap.String("command", c.command))
	}
	return slog.New(zapslog.NewHandler(c.rt.log().With(fields...).Core(), zapslog.WithName(journald.ProgramLogger)))
}

// Position returns the event's position in the bot's journal.
func (c *Context) Position() uint64 { return c.entry.Pos }

// KV returns the bot's replicated store. What the handler writes takes effect when the handler returns nil, atomically
// and exactly once.
func (c *Context) KV() *KV { return &KV{txn: c.kv.txn, bot: c.rt.bot} }

// ErrNoChannel is returned by Reply for an event that has no channel.
var ErrNoChannel = errors.New("botnode: the event has no channel to reply to")

// Reply sends a message to the channel of the event. If Discord refuses it, the error is that of
// disgo's package rest, with Discord's code: see [Refused].
func (c *Context) Reply(content string) error {
	channel := jsonscan.ID(jsonscan.Get(c.entry.Raw, "channel_id"))
	if channel == 0 {
		return ErrNoChannel
	}
	return c.api.Send(discord.Snowflake(channel), content)
}

// Origin says where an event happened, and who caused it. The ids have the type that disgo, the
// [Cache] and the REST client take. A field is 0 if the event has no such thing.
type Origin struct {
	Guild   snowflake.ID
	Channel snowflake.ID // a channel or a thread
	// User is the user who ran the command, wrote the message or reacted. In an event about a member, such as a ban, it
	// is that member.
	User snowflake.ID
}

// Origin returns the guild, channel and user of the event or interaction. A timer has the origin of
// the handler that set it. A schedule has none, and neither has a timer that a [Store] has set.
func (c *Context) Origin() Origin {
	o := origin.Of(c.entry.Type, c.entry.Raw)
	return Origin{Guild: snowflake.ID(c.entry.Guild), Channel: snowflake.ID(o.Channel), User: snowflake.ID(o.User)}
}

// Now is [Bot.Now]. Use it to compute the times of timers.
func (c *Context) Now() time.Time { return c.rt.now() }

// channel returns the channel of the event, 0 for none.
func (c *Context) channel() discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(c.entry.Raw, "channel_id")))
}

// idIn returns the id in a field of a JSON object, or 0 if there is none.
func idIn(object []byte, field string) snowflake.ID {
	return snowflake.ID(jsonscan.ID(jsonscan.Get(object, field)))
}

// Invited reports whether the event is the GUILD_CREATE of a guild that the bot was just added to, or was added to
// while it was offline. It is false when Discord sends a guild again, after an outage or in a new session, and for the
// guilds that the bot was in when its cluster first connected. Each attempt at an event gets the same answer.
//
// The counterpart of an invitation is a GUILD_DELETE whose Unavailable is false: the bot was removed from the guild,
// perhaps while it was offline.
func (c *Context) Invited() bool {
	if c.entry.Type != discord.EventGuildCreate {
		return false
	}
	if c.entry.Join != fsm.JoinUnknown {
		return c.entry.Join == fsm.JoinNew
	}
	// An event that was stored under older rules has no record of the join. So go by the time of joining.
	joined, err := time.Parse(time.RFC3339, jsonscan.String(jsonscan.Get(c.entry.Raw, "joined_at")))
	return err == nil && time.UnixMilli(c.entry.At).Sub(joined) <= time.Minute
}
