package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
)

// grown brings the bot of setup to sessions on both shards and the announcement of four.
func grown(t *testing.T) *bench {
	t.Helper()
	b := setup(t)
	b.must(&Rules{N: KnownRules},
		&Ready{Bot: testBot, Shard: shard1, Epoch: 1, SID: "t1", URL: "u", S: 1, Raw: []byte(`{"guilds":[]}`)},
		&Succession{Bot: testBot, Total: 4, On: true})
	return b
}

// takes has a coming shard take its guilds over.
func takes(b *bench, index uint32) *Succeed {
	from := b.shard(ShardKey{Layout: 2, Index: index % 2})
	return &Succeed{
		Bot: testBot, Shard: from.Key, To: ShardKey{Layout: 4, Index: index}, Epoch: from.Epoch, After: from.Sessions, C: from.C,
		SID: fmt.Sprintf("new%d", index), URL: "u", S: 5,
	}
}

// guild returns a guild that is dealt to a shard of four.
func guild(index uint64) discord.Snowflake { return discord.Snowflake((8 + index) << 22) }

// TestBotGrows: the guilds of a shard go to the coming ones one shard after the other. From then on
// they count there, and nowhere else. A snapshot in the middle knows it.
func TestBotGrows(t *testing.T) {
	b := grown(t)
	create := func(s int64, g discord.Snowflake) Event {
		return Event{S: s, Type: "GUILD_CREATE", Guild: g, Lane: g, Raw: fmt.Appendf(nil, `{"id":"%s"}`, g)}
	}
	b.must(events(1, 1, create(2, guild(0)), create(3, guild(2))))
	b.must(takes(b, 0))
	if err := b.Restore(bytes.NewReader(b.snapshot())); err != nil {
		t.Fatal(err)
	}
	had := len(b.pending())
	b.must(events(1, 3, message(4, guild(0)), message(5, guild(2))))
	first := events(1, 5, message(6, guild(0)))
	first.Shard, first.SID = ShardKey{Layout: 4}, "new0"
	b.must(first)
	p := b.pending()
	if len(p) != had+2 || p[had].Guild != guild(2) || p[had+1].Guild != guild(0) || b.bot().Grown() != 1 || len(b.bot().Shards()) != 3 {
		t.Fatalf("%d entries after %d, %d shards", len(p), had, len(b.bot().Shards()))
	}
	if index, total, _ := b.bot().Cache().GuildShard(guild(0)); index != 0 || total != 4 {
		t.Errorf("the guild is at home on shard %d of %d", index, total)
	}
	if r := b.do(&Succession{Bot: testBot, Rev: 1, Total: 4})[0]; r.Code != Refused || !strings.Contains(r.Msg, "can't be cancelled") {
		t.Errorf("given up half-way: %+v", r)
	}
	for _, i := range []uint32{2, 1, 3} {
		b.must(takes(b, i))
	}
	bot := b.bot()
	if bot.Layout != 4 || bot.Next != 0 || len(bot.Gaps) != 0 {
		t.Fatalf("layout %d, next %d, gaps %v", bot.Layout, bot.Next, bot.Gaps)
	}
	for _, sh := range bot.Shards() {
		if sh.Key.Layout == 2 && (!sh.Parked || sh.SID != "" || sh.PendingCount() == 0) || sh.Key.Layout == 4 && (sh.Parked || sh.Owner != joe || sh.SID == "") {
			t.Errorf("%+v", sh)
		}
	}
	if r := b.do(events(1, 5, message(6, guild(0))))[0]; r.Code != Fenced {
		t.Errorf("an old shard speaks: %v", r.Code)
	}
	if r := b.do(&Connect{Bot: testBot, Shard: shard0, Epoch: b.shard(shard0).Epoch})[0]; r.Code != Refused {
		t.Errorf("an old shard is connected: %v", r.Code)
	}
}

// TestGrowthReplacesASuccession: a shard that was to get another session gets it with the others.
func TestGrowthReplacesASuccession(t *testing.T) {
	b := grown(t)
	b.must(&Succession{Bot: testBot, Rev: 1, Total: 4}, &Succession{Bot: testBot, Rev: 2, Total: 2, Shards: []uint32{0}, On: true})
	b.must(&Succession{Bot: testBot, Rev: 3, Total: 4, On: true})
	if to := b.bot().Successor(shard0); b.shard(shard0).Succession || to.Layout != 4 {
		t.Errorf("the next session is that of %v", to)
	}
}

// TestBotCannotGrow where a coming shard's guilds wouldn't be all here, or of one shard.
func TestBotCannotGrow(t *testing.T) {
	for name, x := range map[string]struct {
		before []Command
		total  uint32
		why    string
	}{
		"no multiple":   {total: 5, why: "multiple"},
		"fewer":         {total: 1, why: "multiple"},
		"no session":    {before: []Command{&Lost{Bot: testBot, Shard: shard1, Epoch: 1, SID: "t1"}}, total: 8, why: "shard 1 has no Discord session"},
		"another count": {before: []Command{&Succession{Bot: testBot, Rev: 2, Total: 4, On: true}}, total: 8, why: "already resharding to 4 shards"},
	} {
		b := grown(t)
		b.must(&Succession{Bot: testBot, Rev: 1, Total: 4})
		b.must(x.before...)
		if r := b.do(&Succession{Bot: testBot, Rev: b.bot().SuccessionRev, Total: x.total, On: true})[0]; r.Code != Refused || !strings.Contains(r.Msg, x.why) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// TestLetterOfAGrownBot: one handler has given an event up, and another is still at it, when the
// bot has grown. A retry joins the two again: a position is one entry's.
func TestLetterOfAGrownBot(t *testing.T) {
	b := grown(t)
	b.must(events(1, 1, message(2, guild(0))))
	pos := b.pending()[0].Pos
	b.must(&Fail{Bot: testBot, Shard: shard0, Pos: pos, Runner: joe, Failed: []HandlerError{{Handler: "log", Limit: 1}}})
	for _, i := range []uint32{0, 2, 1, 3} {
		b.must(takes(b, i))
	}
	b.must(&ResolveDeadLetter{Bot: testBot, Pos: pos, Retry: true})
	if p := b.pending(); len(p) != 1 || len(p[0].Handlers) != 2 || p[0].Shard != shard0 {
		t.Errorf("%d entries: %+v", len(p), p[0])
	}
}

// TestEntitlementsMoveWithShardZero: Discord sends them to shard 0 of both layouts, whatever their guild.
func TestEntitlementsMoveWithShardZero(t *testing.T) {
	for _, c := range []struct {
		name         string
		taken        []uint32
		guild        uint64
		want, rules6 int // entries for the old shard's event
	}{
		{"shard 0 has moved, and its guild of shard 1 hasn't", []uint32{0}, 1, 0, 1},
		{"shard 0 has moved, and its guild of shard 0 hasn't", []uint32{0}, 2, 0, 1},
		{"its guild has moved, and shard 0 hasn't", []uint32{1}, 1, 1, 0},
	} {
		for rules, want := range map[uint64]int{KnownRules: c.want, 6: c.rules6} {
			b := grown(t)
			b.state.Rules = rules
			b.must(&RegisterHandlers{Node: joe, Bots: []BotHandlers{{
				Bot: testBot, Handlers: []Interest{{Type: discord.EventEntitlementCreate, Handlers: []string{"h"}}},
			}}})
			for _, index := range c.taken {
				b.must(takes(b, index))
			}
			had := len(b.pending())
			b.must(events(1, 1,
				Event{S: 2, Type: discord.EventEntitlementCreate, Guild: guild(c.guild), Raw: []byte(`{}`)}))
			if got := len(b.pending()) - had; got != want {
				t.Errorf("%s, rules %d: %d entries, want %d", c.name, rules, got, want)
			}
		}
	}
}
