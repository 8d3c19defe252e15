package main

import (
	"slices"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

// guarded lets a command run only in a guild, and only about a member below its user.
func guarded(f func(*botnode.Interaction, target) error) func(*botnode.Interaction) error {
	return func(i *botnode.Interaction) error {
		if i.GuildID() == nil {
			return i.RespondEphemeral("This works in servers only.")
		}
		t := target{guild: *i.GuildID(), user: i.Options().User("user")}
		above, err := outranks(i, t.user.ID)
		if err != nil {
			return err
		}
		if !above {
			return i.RespondEphemeral("You can moderate only members below you.")
		}
		return f(i, t)
	}
}

// outranks reports whether the user of a command stands above its target. Discord compares the target only with the
// bot, so without this a moderator could use the bot against a superior.
func outranks(i *botnode.Interaction, target snowflake.ID) (bool, error) {
	guild, err := i.Cache().Guild(*i.GuildID())
	if err != nil || target == guild.OwnerID || i.User().ID == guild.OwnerID {
		return target != guild.OwnerID, err
	}
	own, theirs := 0, 0 // the positions of their highest roles
	for role, err := range i.Cache().Roles(guild.ID) {
		if err != nil {
			return false, err
		}
		if slices.Contains(i.Member().RoleIDs, role.ID) {
			own = max(own, role.Position)
		}
		if slices.Contains(i.Options().Resolved.Members[target].RoleIDs, role.ID) {
			theirs = max(theirs, role.Position)
		}
	}
	return own > theirs || theirs == 0, nil
}
