package botnode

import (
	"encoding/json"
	"errors"
	"fmt"

	dgo "github.com/disgoorg/disgo/discord"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/internal/author/cacheview"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/shard"
)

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
