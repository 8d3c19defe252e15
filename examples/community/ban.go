package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/disgoorg/disgo/rest"
	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode"
)

type banned struct{ Guild, User snowflake.ID }

// ban asks Discord first, so that a ban that is refused changes no timer. Repeating the request does no harm.
func ban(i *botnode.Interaction) error {
	who := banned{Guild: *i.GuildID(), User: i.Options().User("user").ID}
	above, err := outranks(i, who.User)
	if err != nil {
		return err
	}
	if !above {
		return i.RespondEphemeral("You can ban only members below you.")
	}
	api, err := i.REST()
	if err == nil {
		err = api.AddBan(who.Guild, who.User, 0, rest.WithReason("/ban by "+i.User().Username))
	}
	if botnode.Refused(err) {
		return i.RespondEphemeral("I can't: I need the permission Ban Members, and a role above theirs.")
	}
	if err != nil {
		return err
	}
	key := fmt.Sprint(who.Guild, "/", who.User)
	if days := i.Options().Int("days"); days > 0 {
		err = i.After("unban", time.Duration(days)*24*time.Hour, who, botnode.TimerKey(key))
	} else {
		_, err = i.CancelTimer("unban", key)
	}
	if err != nil {
		return err
	}
	return i.Announce("Banned.")
}

func unban(c *botnode.Context, who banned) error {
	api, err := c.REST()
	if err == nil {
		err = api.DeleteBan(who.Guild, who.User)
	}
	if rest.IsJSONErrorCode(err, rest.JSONErrorCodeUnknownBan) { // already unbanned
		return nil
	}
	return err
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
