package botnode

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	dgo "github.com/disgoorg/disgo/discord"

	"github.com/botnode/botnode/internal/plural"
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
