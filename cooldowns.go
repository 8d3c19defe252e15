package botnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Scope says whose uses of a command count together, for [Cooldown] and [MaxConcurrent].
type Scope uint8

// The scopes.
const (
	PerUser    Scope = iota // a user, in all guilds
	PerMember               // a user in one guild, or in direct messages
	PerChannel              // everybody in a channel
	PerGuild                // everybody in a guild, or in one channel of direct messages
	PerBot                  // everybody
)

// Cooldown is an option of commands, components and modals: it allows at most n uses in any sliding window of length
// per. A further user is told how long to wait. A use counts only if its function returns nil, so a [UserError] or a
// failure doesn't count. The cooldown holds across the cluster and over restarts. It costs one write to the store
// before the function runs.
//
// Each command of a group is counted separately. A command may have several cooldowns.
func Cooldown(n int, per time.Duration, scope Scope) Option {
	return cooldown(n, per, scope).option("Cooldown")
}

func cooldown(n int, per time.Duration, scope Scope) limit {
	if per < time.Millisecond {
		panic(fmt.Errorf("botnode: Cooldown needs a duration such as 5*time.Second, not %v", per))
	}
	return limit{n: n, per: per, scope: scope}
}

// UseCooldown is [Cooldown] for a handler of messages or other events. Such a handler has to look at an event before it
// knows whether the event is a use, so it calls UseCooldown itself.
//
// If the cooldown allows another use, UseCooldown counts the use and returns 0. Otherwise it returns how long the user
// has to wait. The use counts even if the handler fails later, and another run for the same event doesn't count it
// again. All handlers and commands that call UseCooldown with the same name, duration and scope share the cooldown.
func UseCooldown(c HandlerContext, name string, n int, per time.Duration, scope Scope) (wait time.Duration, err error) {
	l := cooldown(n, per, scope)
	l.check("UseCooldown")
	key := l.key(c.base(), "named "+url.PathEscape(name))
	until, wait, err := c.base().reserve(l, key)
	if err != nil || wait > 0 {
		return wait, err
	}
	return 0, c.base().rt.bot.Store(c).write(c.base().finishedUse(key, until), nil)
}

// MaxConcurrent is an option of commands, components and modals: at most n uses are handled at a time, in the whole
// cluster. A further user is told to try again later. A use keeps its slot during its retries, and also if its node
// dies and another node runs it again. As with [Cooldown], a use costs one write to the store, and each command of a
// group is counted separately.
func MaxConcurrent(n int, scope Scope) Option {
	return limit{n: n, scope: scope}.option("MaxConcurrent")
}

// limit is a Cooldown or a MaxConcurrent.
type limit struct {
	n     int
	per   time.Duration // 0 for MaxConcurrent
	scope Scope
}

// check panics if the arguments of the named function are invalid.
func (l limit) check(name string) {
	if l.n < 1 {
		panic(fmt.Errorf("botnode: %s must allow at least 1 use, not %d", name, l.n))
	}
	if l.scope > PerBot {
		panic(fmt.Errorf("botnode: %s: unknown scope %d: use a constant such as PerUser", name, l.scope))
	}
}

// option returns the option that adds the limit to a handler. The limit replaces an earlier limit that differs only in
// n, since both would be counted under the same key.
func (l limit) option(name string) Option {
	l.check(name)
	return func(h *handler) {
		same := func(other limit) bool { return other.per == l.per && other.scope == l.scope }
		h.limits = append(slices.DeleteFunc(slices.Clone(h.limits), same), l)
	}
}

// limitsPrefix begins the keys of limits.
const limitsPrefix = "botnode/limits/"

// key returns the key under which the uses of a command or a name are counted.
func (l limit) key(c *Context, name string) string {
	kind := "running"
	if l.per > 0 {
		kind = "cooldown " + l.per.String()
	}
	return limitsPrefix + name + "/" + kind + "/" + l.scope.of(c.Origin())
}

// of names the user, channel or guild whose uses count together.
func (s Scope) of(o Origin) string {
	guild := o.Guild
	switch {
	case s == PerUser:
		return "user " + o.User.String()
	case s == PerMember:
		return "member " + guild.String() + " " + o.User.String()
	case s == PerChannel:
		return "channel " + o.Channel.String()
	case s == PerGuild && guild == 0:
		return "dm " + o.Channel.String()
	case s == PerGuild:
		return "guild " + guild.String()
	}
	return "bot"
}

// refusal returns the UserError for a user who has to wait.
func (l limit) refusal(wait time.Duration) error {
	if l.per == 0 {
		return UserError("This is already running. Try again when it has finished.")
	}
	return UserError("This is on cooldown. Try again in %s.", roundedUp(wait))
}

// roundedUp formats a wait in a single unit, such as "3 minutes". It rounds up, so the wait never looks too short.
func roundedUp(d time.Duration) string {
	unit := time.Second
	name := "second"
	switch {
	case d > 48*time.Hour:
		unit = 24 * time.Hour
		name = "day"
	case d > 2*time.Hour:
		unit = time.Hour
		name = "hour"
	case d > 2*time.Minute:
		unit = time.Minute
		name = "minute"
	}
	return plural.Of(int((d-1)/unit)+1, name)
}

// routeKey returns a name that is unique to the interaction's function. It includes the type of a command, because a
// context menu may have the same name as a slash command.
func (i *Interaction) routeKey() string {
	if x, ok := i.Interaction.(dgo.ApplicationCommandInteraction); ok {
		return strconv.Itoa(int(x.Data.Type())) + " " + i.command
	}
	return i.command
}

// reservation records that a limit has admitted an event. It counts toward the limit only while the journal has the
// event as unhandled, so nobody has to release it. docs/design/limits.md explains how uses are counted.
type reservation struct {
	Layout uint32 `json:"layout"`
	Shard  uint32 `json:"shard"`
	Pos    uint64 `json:"pos"`
	Until  int64  `json:"until"` // when it stops counting at the latest, in Unix milliseconds

	Handler string `json:"handler,omitempty"` // older versions leave out InteractionsHandler
}

func (r reservation) handler() string { return cmp.Or(r.Handler, InteractionsHandler) }

// pending reports whether the journal still has the reservation's event as unhandled.
func (r reservation) pending(b *fsm.Bot) bool {
	e, ok := b.Entry(fsm.ShardKey{Layout: r.Layout, Index: r.Shard}, r.Pos)
	return ok && slices.Contains(e.Handlers, r.handler())
}

const (
	// admissionWait is how long an interaction waits for another's reservation to end. The wait is needed because a
	// user sees the answer to a command a moment before the journal has that command as handled.
	admissionWait = 500 * time.Millisecond
	// admissionAge is the age at which an interaction stops waiting, so that the refusal still arrives in time.
	admissionAge = 2 * time.Second
	// maxReservation is how long a reservation of MaxConcurrent lasts at most, so that its key can expire.
	maxReservation = 24 * time.Hour
)

// runWithLimits runs f if all limits admit the interaction.
func (i *Interaction) runWithLimits(limits []limit, f func(*Interaction) error) error {
	// Check all limits before reserving any, so that a use which one limit refuses takes no slot of another.
	for _, l := range limits {
		if _, wait, err := i.awaitSlot(l, l.key(i.Context, i.routeKey())); err != nil || wait > 0 {
			return cmp.Or(err, l.refusal(wait))
		}
	}
	var uses []fsm.KVChange
	for _, l := range limits {
		key := l.key(i.Context, i.routeKey())
		until, wait, err := i.reserve(l, key)
		if err != nil || wait > 0 {
			return cmp.Or(err, l.refusal(wait))
		}
		if l.per > 0 {
			uses = append(uses, i.finishedUse(key, until))
		}
	}
	if err := f(i); err != nil {
		return err
	}
	// The finished uses commit with the acknowledgement, which also ends the reservations. So there is no moment at
	// which a use counts twice, or doesn't count.
	for _, use := range uses {
		if err := i.kv.txn.Change(use); err != nil {
			return err
		}
	}
	return nil
}

func useKey(key string, pos uint64, handler string) string {
	return fmt.Sprint(key, "/", pos, " ", handler)
}

// finishedUse returns the write that counts this event as a use of a cooldown, until a time in Unix milliseconds.
func (c *Context) finishedUse(key string, until int64) fsm.KVChange {
	return fsm.KVChange{Key: useKey(key, c.entry.Pos, c.handler), Value: []byte("1"), Expires: until}
}

// reserve commits the event's reservation, unless an earlier run has done so. If the limit admits the event, until is
// the time at which the reservation ends. Otherwise wait is how long it takes until the limit has room.
func (c *Context) reserve(l limit, key string) (until int64, wait time.Duration, err error) {
	for {
		u, wait, err := c.awaitSlot(l, key)
		if err != nil || wait > 0 || u.own != 0 {
			return u.own, wait, err
		}
		counts := l.per
		kept := interactions.TokenWindow
		if l.per == 0 {
			counts = maxReservation
			kept = maxReservation
		}
		own := reservation{Layout: c.entry.Shard.Layout, Shard: c.entry.Shard.Index, Pos: c.entry.Pos}
		own.Handler = c.handler
		own.Until = u.now.Add(counts).UnixMilli()
		value, err := json.Marshal(append(u.reserved, own))
		if err != nil {
			return 0, 0, err
		}
		change := fsm.KVChange{Key: key, Value: value, Expires: u.now.Add(kept).UnixMilli()}
		if err := c.rt.bot.Store(c.Context).write(change, &u.version); !errors.Is(err, errs.ErrConflict) {
			return own.Until, 0, err
		}
		select {
		case <-u.changed: // the conflicting write may not be applied here yet
		case <-c.Done():
			return 0, 0, context.Cause(c.Context)
		}
	}
}

// awaitSlot returns a limit's usage. If the limit doesn't admit the event, it also returns the time until the limit has
// room. If only reservations are in the way, it first waits briefly for one of them to end.
func (c *Context) awaitSlot(l limit, key string) (usage, time.Duration, error) {
	timeout := time.NewTimer(min(admissionWait, admissionAge-c.Age()))
	defer timeout.Stop()
	for timedOut := false; ; {
		u := c.usage(key)
		if u.own != 0 || len(u.ends) < l.n {
			return u, 0, nil
		}
		if timedOut || u.finished >= l.n {
			return u, time.UnixMilli(u.ends[len(u.ends)-l.n]).Sub(u.now), nil
		}
		select {
		case <-u.changed:
		case <-timeout.C:
			timedOut = true
		case <-c.Done():
			return u, 0, context.Cause(c.Context)
		}
	}
}

// usage is what counts toward a limit at one moment.
type usage struct {
	now     time.Time
	changed <-chan struct{} // closed when the state has changed since
	version uint64          // of the limit's key

	reserved []reservation // the reservations that are pending
	own      int64         // the Until of this run's reservation; 0 for none
	ends     []int64       // when each use stops counting, sorted
	finished int           // how many of ends belong to finished uses, not to reservations
}

// usage reads a limit's key, which lists the reservations, and the keys below it, one for each finished use.
func (c *Context) usage(key string) usage {
	u := usage{now: c.rt.now(), changed: c.rt.changed()}
	now := u.now.UnixMilli()
	c.rt.readBot(func(b *fsm.Bot) {
		item, _ := b.KVGet(key)
		u.version = item.Version
		_ = json.Unmarshal(item.Value, &u.reserved) // an absent key has no reservations
		u.reserved = slices.DeleteFunc(u.reserved, func(r reservation) bool { return !r.pending(b) })
		for _, use := range b.KVScan(key+"/", "") {
			if use.Expires > now {
				u.ends = append(u.ends, use.Expires)
			}
		}
		u.finished = len(u.ends)
		own, _ := b.KVGet(useKey(key, c.entry.Pos, c.handler))
		u.own = own.Expires
		for _, r := range u.reserved {
			if r.Pos == c.entry.Pos && r.handler() == c.handler {
				u.own = r.Until
			}
			if _, counted := b.KVGet(useKey(key, r.Pos, r.handler())); !counted && r.Until > now {
				u.ends = append(u.ends, r.Until)
			}
		}
	})
	slices.Sort(u.ends)
	return u
}
