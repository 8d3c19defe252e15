package cache

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
)

func cacheOfGuild(d string, events ...testEvent) *Cache {
	c := NewFresh(everything())
	c.Apply(0, 1, "GUILD_CREATE", []byte(d))
	for _, e := range events {
		c.Apply(0, 1, e.name, []byte(e.d))
	}
	return c
}

// repairGuild repairs guild 100, and returns the size of the largest step's payloads.
func repairGuild(c, fresh *Cache) (largest int) {
	for from := discord.Snowflake(0); ; {
		repairs := c.FindRepairs(fresh, 100, from)
		size := 0
		for _, d := range repairs.Payloads {
			c.Apply(0, 1, EventRepair, d)
			size += len(d)
		}
		largest = max(largest, size)
		if from = repairs.Next; from == 0 {
			return largest
		}
	}
}

// guildOfUsers returns guild 100 with the users in a range, who are all online.
func guildOfUsers(first, last, count int) string {
	var people []string
	for user := first; user <= last; user++ {
		people = append(people, fmt.Sprintf(`{"user":{"id":"%d"},"status":"online"}`, user))
	}
	list := strings.Join(people, ",")
	return fmt.Sprintf(`{"id":"100","member_count":%d,"members":[%s],"presences":[%s]}`, count, list, list)
}

func TestLargeGuildIsRepairedInSmallSteps(t *testing.T) {
	c, fresh := cacheOfGuild(guildOfUsers(1, 4000, 4000)), cacheOfGuild(guildOfUsers(3001, 8000, 5000))
	if largest := repairGuild(c, fresh); largest > 128<<10 {
		t.Errorf("a step has %d bytes", largest)
	}
	check(t, c)
	for _, kind := range []Kind{Members, Presences} {
		if got := c.tables[kind].recs.ids(100); len(got) != 5000 || got[0] != 3001 || !c.MembersComplete(100) {
			t.Errorf("%d %v from %d; complete: %v", len(got), kind, got[0], c.MembersComplete(100))
		}
	}
}

func TestRepairKeepsThePresencesThatDiscordDoesNotList(t *testing.T) {
	c := cacheOfGuild(guildOfUsers(1, 10, 75_001))
	repairGuild(c, cacheOfGuild(guildOfUsers(1, 1, 75_001)))
	if n, _ := c.Count(Presences); n != 10 {
		t.Errorf("%d presences are left", n)
	}
}

func TestRepairBringsNoOldNameBack(t *testing.T) {
	guild := func(name string) string {
		return `{"id":"100","member_count":1,"members":[{"user":{"id":"1","username":"` + name + `"}}]}`
	}
	c := cacheOfGuild(guild("old"), testEvent{"PRESENCE_UPDATE", `{"guild_id":"100","user":{"id":"1","username":"old"}}`})
	repairGuild(c, cacheOfGuild(guild("new")))
	user, _ := c.User(1)
	same(t, "the user", user, `{"id":"1","username":"new"}`)
}

func TestOrderAndFurtherFieldsNeedNoRepair(t *testing.T) {
	c := cacheOfGuild(`{"id":"100","features":["A","B"],"members":[{"user":{"id":"1","clan":null},"roles":["4","5"]}]}`)
	fresh := cacheOfGuild(`{"id":"100","features":["B","A"],"members":[{"user":{"id":"1"},"roles":["5","4"]}]}`)
	if repairs := c.FindRepairs(fresh, 100, 0); len(repairs.Payloads) > 0 {
		t.Errorf("%s", repairs.Payloads)
	}
}

// The garbage of a comparison decides how far a node's memory rises during a renewal.
func TestEqualObjectsAreComparedWithoutGarbage(t *testing.T) {
	const users = 250
	c, fresh := cacheOfGuild(guildOfUsers(1, users, users)), cacheOfGuild(guildOfUsers(1, users, users))
	if allocations := testing.AllocsPerRun(10, func() { c.FindRepairs(fresh, 100, 0) }); allocations >= users {
		t.Errorf("%v allocations for %d members and their presences", allocations, users)
	}
}

func TestRepairFindsTheLastMessageOfAnEqualChannel(t *testing.T) {
	const guild = `{"id":"100","channels":[{"id":"201"}]}`
	message := testEvent{"MESSAGE_CREATE", `{"guild_id":"100","channel_id":"201","id":"6"}`}
	c := cacheOfGuild(guild)
	repairGuild(c, cacheOfGuild(guild, message))
	channel, _ := c.Channel(201)
	same(t, "the channel", channel, `{"id":"201","last_message_id":"6"}`)
}

func TestRepairOfPeople(t *testing.T) {
	const d = `{"guild_id":"100","member_count":2,"listed_members":[],"events":[` +
		`{"t":"GUILD_MEMBER_UPDATE"},{"t":"PRESENCE_UPDATE"},{"t":"GUILD_UPDATE"}]}`
	same(t, "members", RepairOfPeople([]byte(d), true, false),
		`{"guild_id":"100","member_count":2,"listed_members":[],"events":[{"t":"GUILD_MEMBER_UPDATE"}]}`)
	same(t, "presences", RepairOfPeople([]byte(d), false, true), `{"guild_id":"100","events":[{"t":"PRESENCE_UPDATE"}]}`)
}

// Dragging a channel or a role sends an update for each one that it passes.
func TestUpdateThatKeepsThePermissionsReadsNoThread(t *testing.T) {
	c := cacheOfThreads(everything(), NewestEffects())
	allocations := func() float64 {
		return testing.AllocsPerRun(10, func() {
			c.Apply(0, 1, "CHANNEL_UPDATE", []byte(`{"guild_id":"100","id":"201","position":3}`))
			c.Apply(0, 1, "GUILD_ROLE_UPDATE", []byte(`{"guild_id":"100","role":{"id":"401","position":3}}`))
		})
	}
	few := allocations()
	for id := range 1000 {
		c.Apply(0, 1, "THREAD_CREATE", fmt.Appendf(nil, `{"guild_id":"100","id":"%d","parent_id":"201"}`, 1000+id))
	}
	if many := allocations(); many >= few+1000 {
		t.Errorf("%v allocations with few threads, and %v with a thousand", few, many)
	}
}
