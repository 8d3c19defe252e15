package proxy

import (
	"fmt"
	"slices"
	"testing"

	"github.com/botnode/botnode/cache/roundtrip"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

const keepPresences = `,"caches":{"presences":{"mode":"on"}}`

func idIn(object []byte) discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(object, "id")))
}

// beginRichSession has the bot's own session begin with the rich guilds.
func (b *bed) beginRichSession() {
	b.s = 1
	b.must(&fsm.Ready{
		Bot: bedBot, Shard: b.shard, Epoch: 1, SID: b.sid, S: 1, At: 1, Intents: b.intents, Raw: richguilds.Ready(),
	})
	for _, guild := range richguilds.Before() {
		e := richguilds.AsSent(guild, discord.Intents(b.intents), maxThreshold)
		b.emit(e.Type, idIn(guild), e.Data)
	}
}

// The guilds were cached under the rules of the last release too, since a node serves what that has stored.
func TestClientGetsTheGuildsThatDiscordWouldSend(t *testing.T) {
	const members, presences = discord.IntentGuildMembers, discord.IntentGuildPresences
	for _, rules := range []uint64{11, fsm.KnownRules} {
		onBed(t, bedOptions{noReady: true, rules: rules, config: keepPresences}, func(t *testing.T, b *bed) {
			b.beginRichSession()
			for _, intents := range []discord.Intents{0, presences, members, members | presences} {
				for _, threshold := range []int{minThreshold, maxThreshold} {
					c := b.nodes[0].dial("")
					c.identify(discord.IntentGuilds|intents, fmt.Sprintf(`,"shard":[0,1],"large_threshold":%d`, threshold))
					wantFieldsOfReady(t, c.event(discord.EventReady).D)
					for _, guild := range richguilds.Before() {
						sent := richguilds.AsSent(guild, intents, threshold)
						differences, err := roundtrip.Compare(sent.Data, c.event(sent.Type).D, roundtrip.Stored)
						// With the members intent a client gets at once the members that it would ask for.
						differences = slices.DeleteFunc(differences, func(d roundtrip.Difference) bool {
							return intents.Has(members) && d.Field == "members[]" && d.Sent == ""
						})
						if err != nil || len(differences) > 0 {
							t.Errorf("rules %d, intents %v, threshold %d: %v %q", rules, intents, threshold, err, differences)
						}
					}
					c.drop()
				}
			}
		})
	}
}

func wantFieldsOfReady(t *testing.T, ready []byte) {
	t.Helper()
	err := jsonscan.Fields(richguilds.Ready(), func(name, sent []byte) bool {
		got := jsonscan.Get(ready, string(name))
		isPassedOn := slices.Contains([]string{"user", "application", "guilds", "shard"}, string(name))
		if got == nil || isPassedOn && string(got) != string(sent) {
			t.Errorf("READY has %s: %s, and Discord's has %s", name, got, sent)
		}
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestLaterGuildIsLargeByTheClientsThreshold(t *testing.T) {
	onBed(t, bedOptions{}, func(t *testing.T, b *bed) {
		for threshold, want := range map[int]string{minThreshold: "true", maxThreshold: "false"} {
			c := b.nodes[0].dial("")
			c.begun(discord.IntentGuilds, fmt.Sprintf(`,"large_threshold":%d`, threshold))
			b.emit(discord.EventGuildCreate, 7, []byte(`{"id":"7","member_count":80,"large":false}`))
			if got := jsonscan.Get(c.event(discord.EventGuildCreate).D, "large"); string(got) != want {
				t.Errorf("with the threshold %d, large is %s", threshold, got)
			}
		}
	})
}

func TestGuildWithMissingMembersCountsAsLarge(t *testing.T) {
	config := `,"caches":{"members":{"mode":"bounded","max_count":3}}`
	onBed(t, bedOptions{config: config}, func(t *testing.T, b *bed) {
		b.emit(discord.EventGuildCreate, 7, fmt.Appendf(nil, `{"id":"7","member_count":4,"large":false,"members":[%s]}`,
			`{"user":{"id":"1"}},{"user":{"id":"2"}},{"user":{"id":"3"}},{"user":{"id":"99"}}`))
		c := b.nodes[0].dial("")
		c.identify(discord.IntentsAll, "")
		c.isReady()
		if d := c.event(discord.EventGuildCreate).D; string(jsonscan.Get(d, "large")) != "true" {
			t.Errorf("discord.py wouldn't ask for the members of %s", d)
		}
	})
}
