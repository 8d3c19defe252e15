package roundtrip

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/testkit/richguilds"
)

func available(guilds [][]byte) [][]byte {
	return slices.DeleteFunc(guilds, func(g []byte) bool { return string(jsonscan.Get(g, "unavailable")) == "true" })
}

func guildID(guild []byte) discord.Snowflake {
	return discord.Snowflake(jsonscan.ID(jsonscan.Get(guild, "id")))
}

// anyValue draws a JSON value, and often one that resembles what the cache packs: an id, a hash or a time.
func anyValue(t *rapid.T, depth int) any {
	switch kind := rapid.IntRange(0, 6).Draw(t, "kind"); {
	case kind == 0:
		return rapid.String().Draw(t, "text")
	case kind == 1:
		return rapid.StringMatching(`[0-9]{1,21}|(a_)?[0-9a-f]{32}|2027-01-04T12:00:0[0-9]\.[0-9]{6}\+00:00`).Draw(t, "packed")
	case kind == 2:
		return json.Number(rapid.StringMatching(`-?(0|[1-9][0-9]{0,21})(\.[0-9]{1,3})?`).Draw(t, "number"))
	case kind == 3 && depth > 0:
		return []any{anyValue(t, depth-1), anyValue(t, depth-1)}
	case kind == 4 && depth > 0:
		name := rapid.SampledFrom([]string{"id", "guild_id", "user", "member", "x"}).Draw(t, "name")
		return map[string]any{name: anyValue(t, depth-1)}
	}
	return rapid.SampledFrom([]any{nil, true, false}).Draw(t, "constant")
}

// rewritten calls edit for each object in a JSON text, the inner ones first.
func rewritten(t *rapid.T, text []byte, edit func(object map[string]any)) []byte {
	root, err := decode(text)
	if err != nil {
		t.Fatal(err)
	}
	var walk func(value any)
	walk = func(value any) {
		switch value := value.(type) {
		case []any:
			for _, element := range value {
				walk(element)
			}
		case map[string]any:
			for _, name := range slices.Sorted(maps.Keys(value)) {
				walk(value[name])
			}
			edit(value)
		}
	}
	walk(root)
	return []byte(encode(root))
}

// restored returns the cache as a node has it after a restart.
func restored(t *rapid.T, c *cache.Cache) *cache.Cache {
	var snapshot bytes.Buffer
	if _, err := c.Capture().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	c, err := cache.Read(&snapshot, cache.GuildPolicies())
	if err != nil {
		t.Fatal(err)
	}
	c.Follow(cache.NewestEffects())
	return c
}

func wantEqual(t *rapid.T, sent, rebuilt []byte, history History) {
	differences, err := Compare(sent, rebuilt, history)
	if err != nil || len(differences) > 0 {
		t.Fatalf("guild %d: %v %q", guildID(sent), err, differences)
	}
}

func TestStoredGuildIsRebuiltAsItCame(t *testing.T) {
	guilds := available(slices.Concat(richguilds.Before(), richguilds.After()))
	rapid.Check(t, func(t *rapid.T) {
		guild := guilds[rapid.IntRange(0, len(guilds)-1).Draw(t, "guild")]
		intents := rapid.SampledFrom([]discord.Intents{0, discord.IntentGuildPresences}).Draw(t, "intents")
		every := rapid.IntRange(1, 20).Draw(t, "every")
		unknown := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) any { return anyValue(t, 2) }), 1, 8).Draw(t, "unknown")
		objects := 0
		sent := rewritten(t, richguilds.AsSent(guild, intents, 50).Data, func(object map[string]any) {
			objects++
			n := objects
			if id, hasID := object["id"].(string); hasID { // a user is the same wherever it occurs
				n = int(jsonscan.ID([]byte(id)) % 1009)
			}
			if n%every == 0 {
				object[fmt.Sprint("future_", n%3)] = unknown[n%len(unknown)]
			}
		})
		c := NewCache()
		c.Apply(0, 1, discord.EventGuildCreate, sent)
		wantEqual(t, sent, Rebuild(c, guildID(sent)), Stored)
		wantEqual(t, sent, Rebuild(restored(t, c), guildID(sent)), Stored)
	})
}

func TestEventsLeadFromTheGuildBeforeToTheGuildAfter(t *testing.T) {
	events := richguilds.Events()
	rapid.Check(t, func(t *rapid.T) {
		// An object has the same unknown field wherever it occurs.
		unknown := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) any { return anyValue(t, 2) }), 1, 8).Draw(t, "unknown")
		withUnknown := func(text []byte) []byte {
			return rewritten(t, text, func(object map[string]any) {
				id, _ := object["id"].(string)
				if id != "" && object["join_timestamp"] == nil { // a thread's member has an id only in events
					object["future"] = unknown[jsonscan.ID([]byte(id))%uint64(len(unknown))]
				}
			})
		}
		c := NewCache()
		c.Apply(0, 1, discord.EventReady, richguilds.Ready())
		for _, guild := range richguilds.Before() {
			c.Apply(0, 1, discord.EventGuildCreate, withUnknown(guild))
		}
		restartAt := rapid.IntRange(0, len(events)-1).Draw(t, "restartAt")
		for i, e := range events {
			if i == restartAt {
				c = restored(t, c)
			}
			c.Apply(0, 1, e.Type, withUnknown(e.Data))
		}
		after := available(richguilds.After())
		for _, guild := range after {
			wantEqual(t, withUnknown(guild), Rebuild(c, guildID(guild)), Updated)
		}
		if c.GuildsAvailable() != len(after) || c.GuildsIn() != len(richguilds.After()) {
			t.Fatalf("the bot is in %d guilds, of which %d are available", c.GuildsIn(), c.GuildsAvailable())
		}
	})
}

func TestCompare(t *testing.T) {
	for _, x := range []struct{ name, sent, rebuilt, want string }{
		{"order", `{"roles":[{"id":"1","a":{"b":1,"c":2}},{"id":"2"}]}`, `{"roles":[{"id":"2"},{"a":{"c":2,"b":1},"id":"1"}]}`, "[]"},
		{"a lost field", `{"stickers":[{"id":"1","guild_id":"2"}]}`, `{"stickers":[{"id":"1"}]}`, "[stickers[].guild_id]"},
		{"a lost null", `{"icon":null}`, `{}`, "[icon]"},
		{"a lost object", `{"members":[{"user":{"id":"1"}}]}`, `{"members":[]}`, "[members[]]"},
		{"an object too many", `{"threads":[]}`, `{"threads":[{"id":"1"}]}`, "[threads[]]"},
		{"an object twice", `{"roles":[{"id":"1"}]}`, `{"roles":[{"id":"1"},{"id":"1"}]}`, "[roles[]]"},
		{"a member whom Discord lists twice", `{"members":[{"user":{"id":"1"}},{"user":{"id":"1"}}]}`, `{"members":[{"user":{"id":"1"}}]}`, "[]"},
		{"a long number", `{"n":9007199254740993}`, `{"n":9007199254740992}`, "[n]"},
		{"an id as a key", `{"counts":{"123":1}}`, `{"counts":{"123":2}}`, "[counts.*]"},
		{"an allowed addition", `{}`, `{"unavailable":false,"threads":[]}`, "[]"},
		{"an addition with another value", `{}`, `{"unavailable":true}`, "[unavailable]"},
		{"an addition that only events explain", `{}`, `{"widget_enabled":false}`, "[widget_enabled]"},
	} {
		differences, err := Compare([]byte(x.sent), []byte(x.rebuilt), Stored)
		var fields []string
		for _, d := range differences {
			fields = append(fields, d.Field)
		}
		if got := fmt.Sprint(fields); got != x.want || err != nil {
			t.Errorf("%s: got %s, %v, want %s", x.name, got, err, x.want)
		}
	}
}
