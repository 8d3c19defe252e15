package roundtrip

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

// cacheOf returns a cache that has got guilds, and then the events for which isMissed is false.
func cacheOf(guilds [][]byte, events []richguilds.Event, isMissed func(i int) bool) *cache.Cache {
	c := NewCache()
	c.Apply(0, 1, discord.EventReady, richguilds.Ready())
	for _, guild := range guilds {
		c.Apply(0, 1, discord.EventGuildCreate, guild)
	}
	for i, e := range events {
		if !isMissed(i) {
			c.Apply(0, 1, e.Type, e.Data)
		}
	}
	return c
}

// allRepairs returns the payloads that repair a guild.
func allRepairs(c, fresh *cache.Cache, guild discord.Snowflake) (payloads [][]byte) {
	for from := discord.Snowflake(0); ; {
		repairs := c.FindRepairs(fresh, guild, from)
		payloads = append(payloads, repairs.Payloads...)
		if from = repairs.Next; from == 0 {
			return payloads
		}
	}
}

func TestCacheThatMissedNothingNeedsNoRepair(t *testing.T) {
	c := cacheOf(richguilds.Before(), richguilds.Events(), func(int) bool { return false })
	fresh := cacheOf(richguilds.After(), nil, nil)
	for _, guild := range available(richguilds.After()) {
		if repairs := allRepairs(c, fresh, guildID(guild)); len(repairs) > 0 {
			t.Errorf("%s", repairs)
		}
	}
}

func TestRepairMakesUpForMissedEvents(t *testing.T) {
	events := richguilds.Events()
	fresh := cacheOf(richguilds.After(), nil, nil)
	rapid.Check(t, func(t *rapid.T) {
		missed := rapid.SliceOfN(rapid.Bool(), len(events), len(events)).Draw(t, "missed")
		c := cacheOf(richguilds.Before(), events, func(i int) bool {
			// The shard's owner sends a guild whole if the cluster has missed its arrival.
			return missed[i] && events[i].Type != discord.EventGuildCreate
		})
		for _, guild := range available(richguilds.After()) {
			repairs := allRepairs(c, fresh, guildID(guild))
			for range 2 { // a command may be applied twice
				for _, d := range repairs {
					c.Apply(0, 1, cache.EventRepair, d)
				}
				wantEqual(t, guild, Rebuild(c, guildID(guild)), Updated)
			}
			if left := allRepairs(c, fresh, guildID(guild)); len(left) > 0 || !c.MembersComplete(guildID(guild)) {
				t.Fatalf("left to repair: %s", left)
			}
		}
	})
}

func TestRepairMarksTheMembersWhomDiscordDoesNotList(t *testing.T) {
	guild := richguilds.Before()[1]
	id := guildID(guild)
	c := cacheOf([][]byte{guild}, nil, nil)
	fresh := cacheOf([][]byte{richguilds.AsSent(guild, 0, 250).Data}, nil, nil)
	repairs := allRepairs(c, fresh, id)
	for _, d := range repairs {
		c.Apply(0, 1, cache.EventRepair, d)
	}
	cached := 0
	for user := range c.GuildMembers(id) {
		cached++
		if _, isListed := fresh.Member(id, user); isListed == c.Unverified(id, user) {
			t.Fatalf("member %d: listed is %v, and so is unverified", user, isListed)
		}
	}
	if cached != 300 {
		t.Errorf("%d members are left", cached)
	}
}
