package botnode

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	dgo "github.com/disgoorg/disgo/discord"
	disgorest "github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/shard"
)

// Check is an option of commands, components and modals: their function runs only if f returns nil. To refuse the user,
// f returns a [UserError]. Any other error is a failure, as if the command's function had returned it.
//
// Checks run in the order given, inside all middleware, and again on each retry. A command's checks also run before its
// autocompletions, where [Interaction.Options] is empty.
func Check(f func(*Interaction) error) Option {
	if f == nil {
		panic(errors.New("botnode: Check: function is nil"))
	}
	return func(h *handler) {
		h.checks = append(slices.Clip(h.checks), f)
		h.checksInteraction = true
	}
}

// runChecked runs f if the interaction passes a handler's checks and limits.
func (i *Interaction) runChecked(h *handler, f func(*Interaction) error) error {
	for _, check := range h.checks {
		if err := check(i); err != nil {
			return err
		}
	}
	return i.runWithLimits(h.limits, f)
}

// GuildOnly is a [Check] that refuses direct messages, so GuildID and Member are never nil in the command's function.
// Discord doesn't offer such a command in direct messages, unless only some of its subcommands have the option.
func GuildOnly() Option { return Requires(0) }

func inGuild(i *Interaction) error {
	if i.GuildID() == nil || i.Member() == nil {
		return UserError("This works only in a server.")
	}
	return nil
}

// Requires is a [Check] that the user has all of the permissions p in the channel. It includes [GuildOnly]. Discord
// hides such a command from members without the permissions, unless only some of its subcommands have the option. A
// guild's administrators can show the command to those members, but the check still refuses them.
func Requires(p dgo.Permissions) Option {
	check := func(i *Interaction) error {
		if err := inGuild(i); err != nil {
			return err
		}
		return checkPermissions("You need", p, i.Member().Permissions)
	}
	return func(h *handler) {
		h.guildOnly = true
		h.permissions |= p
		h.checks = append(slices.Clip(h.checks), check)
	}
}

// BotRequires is a [Check] that the bot has all of these permissions in the channel.
func BotRequires(p dgo.Permissions) Option {
	return Check(func(i *Interaction) error {
		var has dgo.Permissions
		if given := i.AppPermissions(); given != nil {
			has = *given
		}
		return checkPermissions("I need", p, has)
	})
}

// checkPermissions returns a user error that names the wanted permissions that are missing, or nil.
func checkPermissions(who string, want, has dgo.Permissions) error {
	missing := want &^ has
	if missing == 0 || has.Has(dgo.PermissionAdministrator) {
		return nil
	}
	var names []string
	for bit := range 64 {
		if missing&(1<<bit) != 0 {
			names = append(names, permissionName(bit))
		}
	}
	if len(names) == 1 {
		return UserError("%s the %s permission for this.", who, names[0])
	}
	return UserError("%s these permissions for this: %s.", who, strings.Join(names, ", "))
}

func permissionName(bit int) (name string) {
	defer func() {
		if recover() != nil { // disgo panics on a permission that it has no name for
			name = fmt.Sprintf("1<<%d", bit)
		}
	}()
	return dgo.Permissions(1 << bit).String()
}

// OwnerOnly is a [Check] that the user owns the bot's application. If a team owns it, the team's owner, admins and
// developers pass. Each node asks Discord who they are, and keeps the answer for a minute.
func OwnerOnly() Option {
	return Check(func(i *Interaction) error {
		owners, err := i.owners()
		if err != nil {
			return fmt.Errorf("botnode: can't fetch the bot's owners from Discord: %w", err)
		}
		if !slices.Contains(owners, i.User().ID) {
			return UserError("Only the bot's owner can do this.")
		}
		return nil
	})
}

// knownOwners is Discord's answer to who owns the application, with the time of that answer.
type knownOwners struct {
	users []snowflake.ID
	at    time.Time
}

const ownersTTL = time.Minute

func (c *Context) owners() ([]snowflake.ID, error) {
	now := c.rt.now()
	if known := c.rt.owners.Load(); known != nil && now.Sub(known.at).Abs() < ownersTTL {
		return known.users, nil
	}
	// A request through the handler's own client would fix the handler's position in the commit order too early.
	client, err := c.rt.bot.REST()
	if err != nil {
		return nil, err
	}
	app, err := client.GetCurrentApplication(disgorest.WithCtx(c))
	if err != nil {
		return nil, err
	}
	users := ownersOf(app)
	c.rt.owners.Store(&knownOwners{users: users, at: now})
	return users, nil
}

func ownersOf(app *dgo.Application) (users []snowflake.ID) {
	if app.Team == nil {
		if app.Owner != nil {
			users = append(users, app.Owner.ID)
		}
		return users
	}
	for _, m := range app.Team.Members {
		trusted := m.Role == dgo.TeamRoleAdmin || m.Role == dgo.TeamRoleDeveloper
		if trusted && m.MembershipState == dgo.MembershipStateAccepted {
			users = append(users, m.User.ID)
		}
	}
	return append(users, app.Team.OwnerID)
}

// CheckHierarchy returns nil if both the interaction's user and the bot outrank the target, which is a user or a role
// of the guild. Otherwise it returns a [UserError] that says which of the two doesn't. Call it before a ban, a kick, a
// timeout or a change of roles: Discord checks only the bot's rank, so a moderator could have the bot ban a superior.
//
// If the target is a user who isn't in the guild, the check passes. If the target was chosen in the interaction, its
// roles come with the interaction; otherwise [Context.FetchMember] gets them. To word the refusal yourself, use
// [Cache.Outranks].
func (i *Interaction) CheckHierarchy(target snowflake.ID) error {
	if err := inGuild(i); err != nil {
		return err
	}
	user := i.Member()
	outranks, what, err := i.comparison(user.GuildID, target)
	if errors.Is(err, ErrNoMember) {
		return nil
	}
	if err != nil {
		return err
	}
	ok, err := outranks(user.Member)
	if err != nil {
		return err
	}
	if !ok {
		return UserError("You can't do that: you don't rank above %s.", what)
	}
	self, err := i.selfMember(user.GuildID)
	if err != nil {
		return err
	}
	if ok, err = outranks(self); err != nil || ok {
		return err
	}
	return UserError("I can't do that: I don't rank above %s.", what)
}

// comparison finds out whether target is a role or a user. It returns a function that reports whether a member outranks
// the target, and the words by which an error message names the target.
func (i *Interaction) comparison(guild, target snowflake.ID) (func(dgo.Member) (bool, error), string, error) {
	v := i.Cache()
	if i.resolved("users", target) == nil {
		role, err := cacheview.Compute(v.read, func(c *cache.Cache) (bool, error) {
			return cacheview.IsRole(c, guild, target)
		})
		if err != nil || role {
			return func(m dgo.Member) (bool, error) { return v.OutranksRole(m, target) }, "that role", err
		}
	}
	other, err := i.targetMember(guild, target)
	return func(m dgo.Member) (bool, error) { return v.Outranks(m, other) }, "that member", err
}

// targetMember returns a member with its current roles, from the interaction if it is there.
func (i *Interaction) targetMember(guild, user snowflake.ID) (m dgo.Member, err error) {
	raw := i.resolved("members", user)
	switch {
	case raw == nil && i.resolved("users", user) != nil:
		return m, ErrNoMember
	case raw == nil:
		return i.FetchMember(guild, user)
	case json.Unmarshal(raw, &m) != nil: // the decoder's error is left out, since it quotes the payload
		return m, fmt.Errorf("%w: can't decode member %d in the interaction", shard.ErrUnreadable, user)
	}
	m.GuildID = guild
	m.User.ID = user
	return m, nil
}

// resolved returns an object that Discord sent along with the interaction, or nil.
func (i *Interaction) resolved(kind string, id snowflake.ID) []byte {
	all := jsonscan.Get(jsonscan.Get(i.Raw(), "data"), "resolved")
	return jsonscan.Get(jsonscan.Get(all, kind), id.String())
}

// selfMember returns the bot's own member. It asks Discord if the member cache has dropped that member.
func (c *Context) selfMember(guild snowflake.ID) (dgo.Member, error) {
	if m, err := c.Cache().SelfMember(guild); err == nil {
		return m, nil
	}
	self, err := c.Cache().Self()
	if err != nil {
		return dgo.Member{}, err
	}
	return c.FetchMember(guild, self.ID)
}
