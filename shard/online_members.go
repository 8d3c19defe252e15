package shard

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// A new session gets the members of a large guild who are online. Of those who come online later, it gets only the
// presences. A bot by itself makes up for that at its next start. The cluster's session goes on, so the shard's owner
// asks Discord for these members.

const (
	// maxMembersByID is how many users a request for members may name (events/gateway-events.mdx,
	// "Request Guild Members").
	maxMembersByID = 100
	// presencesInStep is the number of presences after which the search pauses until the next step.
	presencesInStep = 5000
)

// onlineMembers searches a shard's guilds, one after the other, for users who have a cached presence and no cached
// member.
type onlineMembers struct {
	guilds   []discord.Snowflake // those left in this round
	nextScan time.Time           // when the next round may begin
	// asked has the users that were asked for on this connection, and are still missing. Discord doesn't have them.
	asked map[discord.Snowflake][]discord.Snowflake
}

// nextRequest returns the d of an op 8 for some of those users, or nil.
func (o *onlineMembers) nextRequest(b *fsm.Bot, shard fsm.ShardKey, now time.Time) []byte {
	c := b.Cache()
	if presences, _ := c.Count(cache.Presences); presences == 0 || !c.HasRoomForMembers(maxMembersByID) {
		return nil
	}
	if len(o.guilds) == 0 && !now.Before(o.nextScan) {
		o.guilds = slices.Collect(c.ShardGuilds(int(shard.Index), int(shard.Layout)))
		o.nextScan = now.Add(verifyScanInterval)
	}
	for searched := 0; len(o.guilds) > 0 && searched < presencesInStep; {
		guild := o.guilds[0]
		// A guild gets one request in a round. Otherwise one in which many come online would keep the others waiting.
		o.guilds = o.guilds[1:]
		missing, presences := c.PresencesWithoutMembers(guild)
		searched += presences
		if users := o.notAskedYet(guild, missing); len(users) > 0 {
			d, _ := json.Marshal(map[string]any{"guild_id": guild, "user_ids": users}) // ids always marshal
			return d
		}
	}
	return nil
}

// notAskedYet returns those of a guild's missing members that go into the next request, and counts them as asked for.
func (o *onlineMembers) notAskedYet(guild discord.Snowflake, missing []discord.Snowflake) (users []discord.Snowflake) {
	var asked []discord.Snowflake // sorted, as missing is
	for _, user := range missing {
		if _, wasAsked := slices.BinarySearch(o.asked[guild], user); wasAsked {
			asked = append(asked, user)
		} else if len(users) < maxMembersByID {
			asked = append(asked, user)
			users = append(users, user)
		}
	}
	if len(asked) == 0 {
		delete(o.asked, guild)
		return nil
	}
	if o.asked == nil {
		o.asked = make(map[discord.Snowflake][]discord.Snowflake)
	}
	o.asked[guild] = asked
	return users
}
