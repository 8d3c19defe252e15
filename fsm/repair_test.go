package fsm

import (
	"slices"
	"strconv"
	"testing"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// repairedGuild is on shard 0 of 2.
const repairedGuild = 4

func memberCountIs(want int) func(*bench) bool {
	return func(b *bench) bool {
		guild, _ := b.bot().Cache().Guild(repairedGuild)
		return string(jsonscan.Get(guild, "member_count")) == strconv.Itoa(want)
	}
}

// awaitingRepair returns the commands after which shard 0 has a guild, and a new session that is to repair it.
func awaitingRepair(intents discord.Intents) []Command {
	guild := Event{S: 2, Type: discord.EventGuildCreate, Guild: repairedGuild, Raw: []byte(`{"id":"4","member_count":1}`)}
	return []Command{
		&Rules{N: KnownRules},
		&Events{Bot: testBot, Shard: shard0, Epoch: 1, SID: "s1", Prev: 1, Evs: []Event{guild}},
		&Succession{Bot: testBot, Total: 2, Shards: []uint32{0}, On: true},
		&Succeed{
			Bot: testBot, Shard: shard0, To: shard0, Epoch: 1, After: 1, C: 2, SID: "s2", S: 7, AwaitsRepair: true,
			Intents: uint64(intents),
		},
	}
}

func repairCases() []guardCase {
	awaiting := awaitingRepair(0)
	repair := func(change func(*Repair)) *Repair {
		c := &Repair{
			Bot: testBot, Shard: shard0, Epoch: 1, Session: 2, C: 7,
			Guilds: []Correction{{EventRepair, repairedGuild, cache.CountRepair(repairedGuild, 5)}},
		}
		change(c)
		return c
	}
	last := repair(func(c *Repair) { c.IsLast = true })
	goesOn := func(b *bench) bool { return memberCountIs(5)(b) && b.shard(shard0).AwaitsRepair }
	isOver := func(b *bench) bool { return memberCountIs(5)(b) && b.bot().Successor(shard0) == ShardKey{} }
	again := &Succession{Bot: testBot, Rev: 1, Total: 2, Shards: []uint32{0}, On: true}
	otherShardIsReady := &Ready{Bot: testBot, Shard: shard1, Epoch: 1, SID: "other", S: 1, Raw: []byte(`{}`)}
	count := &CountMembers{Bot: testBot, Guilds: []MemberCount{{repairedGuild, 9}, {8, 3}}}
	return []guardCase{
		{name: "repair", before: awaiting, cmd: repair(func(*Repair) {}), holds: goesOn},
		{name: "the last repair", before: awaiting, cmd: last, holds: isOver},
		{name: "after later events", before: awaiting, cmd: repair(func(c *Repair) { c.C = 6 }), code: Gap},
		{name: "of another owner", before: awaiting, cmd: repair(func(c *Repair) { c.Epoch = 0 }), code: Fenced},
		{name: "of another session", before: awaiting, cmd: repair(func(c *Repair) { c.Session = 1 }), code: Fenced},
		{name: "after the last", before: slices.Concat(awaiting, []Command{last}), cmd: last, code: Old},
		{name: "the next succession stays announced", before: slices.Concat(awaiting, []Command{again}), cmd: last,
			holds: func(b *bench) bool { return b.bot().Successor(shard0) == shard0 }},
		{name: "called off", before: awaiting, cmd: &Succession{Bot: testBot, Rev: 1, Total: 2, Shards: []uint32{0}},
			holds: func(b *bench) bool { return !b.shard(shard0).AwaitsRepair }},
		{name: "a resharding goes first", before: slices.Concat(awaiting, []Command{otherShardIsReady}),
			cmd:   &Succession{Bot: testBot, Rev: 1, Total: 4, On: true},
			holds: func(b *bench) bool { return b.bot().Successor(shard0).Layout == 4 }},
		{name: "count", before: awaiting, cmd: count, holds: memberCountIs(9)},
		{name: "count with the members intent", before: awaitingRepair(discord.IntentGuildMembers), cmd: count, holds: memberCountIs(1)},
	}
}

// The handlers are told once that the bot has joined or left a guild, however often the command is applied.
func TestRepairTellsOfMissedGuildsOnce(t *testing.T) {
	b := setup(t)
	b.must(awaitingRepair(0)...)
	b.must(&Interests{Bot: testBot, Rev: 1, List: []Interest{
		{Type: discord.EventGuildCreate, Handlers: []string{"hello"}}, {Type: discord.EventGuildDelete, Handlers: []string{"bye"}},
	}})
	before := b.bot().LastPos
	repair := &Repair{Bot: testBot, Shard: shard0, Epoch: 1, Session: 2, C: 7, Guilds: []Correction{
		{discord.EventGuildDelete, repairedGuild, []byte(`{"id":"4"}`)}, {discord.EventGuildCreate, 8, []byte(`{"id":"8"}`)},
	}}
	b.must(repair, repair)
	entries := slices.Collect(b.bot().RetainedFrom(before + 1))
	if len(entries) != 2 || entries[0].Type != discord.EventGuildDelete || entries[1].Join != JoinNew {
		t.Fatalf("the journal has %+v", entries)
	}
	if entries[0].SID == entries[1].SID {
		t.Errorf("the handlers' requests would have the same nonces: %+v", entries)
	}
}

// To a node of an older version, a Succeed that awaits a repair is malformed. So it must have no effect anywhere.
func TestNoRepairIsAwaitedUnderOlderRules(t *testing.T) {
	b := setup(t)
	cmds := awaitingRepair(0)
	b.must(&Rules{N: rulesRepair - 1}, cmds[1], cmds[2])
	if res := b.do(cmds[3])[0]; res != needsRules(rulesRepair) || b.shard(shard0).SID != "s1" {
		t.Errorf("%+v, and the session is %q", res, b.shard(shard0).SID)
	}
}
