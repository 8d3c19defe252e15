package cache

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/events/jsonscan"
)

// In threadGuild the bot, user 9, has the role 401, which lets it view channel 201 and manage threads. It is a member
// of the private thread 303, and not of 302. Thread 304 is in a channel that everybody can view, and 305 in one that
// seems hidden from the bot.
const threadGuild = `{"id":"100","owner_id":"1",
	"roles":[{"id":"100","permissions":"1024"},{"id":"401","permissions":"17179869184"}],
	"members":[{"user":{"id":"9"},"roles":["401"]},{"user":{"id":"1"},"roles":["401"]}],
	"channels":[{"id":"201","permission_overwrites":[{"id":"100","deny":"1024"},{"id":"401","allow":"1024"}]},
		{"id":"202"},{"id":"203","permission_overwrites":[{"id":"9","deny":"1024"}]}],
	"threads":[{"id":"301","parent_id":"201","type":11,"message_count":2,"total_message_sent":3},
		{"id":"302","parent_id":"201","type":12},{"id":"303","parent_id":"201","type":12,"member":{"flags":1}},
		{"id":"304","parent_id":"202","type":11},{"id":"305","parent_id":"203","type":11}],
	"guild_scheduled_events":[{"id":"801","status":1}]}`

func cacheOfThreads(p Policies, e Effects, events ...testEvent) *Cache {
	c := New(p)
	c.Follow(e)
	for _, e := range slices.Concat([]testEvent{{"READY", readyEvent}, {"GUILD_CREATE", threadGuild}}, events) {
		c.Apply(0, 1, e.name, []byte(e.d))
	}
	return c
}

func TestThreadsThatTheBotCanNoLongerViewAreDropped(t *testing.T) {
	const all = "[301 302 303 304 305]"
	noManaging := testEvent{"GUILD_ROLE_UPDATE", `{"guild_id":"100","role":{"id":"401","permissions":"0"}}`}
	roleTaken := testEvent{"GUILD_MEMBER_UPDATE", `{"guild_id":"100","user":{"id":"9"},"roles":[]}`}
	removed := testEvent{"THREAD_MEMBERS_UPDATE", `{"guild_id":"100","id":"303","removed_member_ids":["9"]}`}
	added := testEvent{"THREAD_MEMBERS_UPDATE", `{"guild_id":"100","id":"302","added_members":[{"user_id":"9","flags":1}]}`}
	owner := func(id string) testEvent { return testEvent{"GUILD_UPDATE", `{"id":"100","owner_id":"` + id + `"}`} }
	for _, x := range []struct {
		name   string
		events []testEvent
		want   string
	}{
		{"its role is taken", []testEvent{roleTaken}, "[304 305]"},
		{"another member's role is taken", []testEvent{{"GUILD_MEMBER_UPDATE", `{"guild_id":"100","user":{"id":"1"},"roles":[]}`}}, all},
		{"its role is deleted", []testEvent{{"GUILD_ROLE_DELETE", `{"guild_id":"100","role_id":"401"}`}}, "[304 305]"},
		{"it may no longer manage threads", []testEvent{noManaging}, "[301 303 304 305]"},
		{"it has joined the private thread first", []testEvent{added, noManaging}, all},
		{"it is removed from a private thread", []testEvent{noManaging, removed}, "[301 304 305]"},
		{"it is removed, but manages threads", []testEvent{removed}, all},
		{"a channel is hidden", []testEvent{
			{"CHANNEL_UPDATE", `{"guild_id":"100","id":"202","permission_overwrites":[{"id":"401","deny":"1024"}]}`},
		}, "[301 302 303 305]"},
		{"it is an administrator", []testEvent{
			{"GUILD_ROLE_UPDATE", `{"guild_id":"100","role":{"id":"100","permissions":"8"}}`}, roleTaken,
		}, all},
		{"it owns the guild", []testEvent{owner("9"), roleTaken}, all},
		{"it gives the guild away", []testEvent{owner("9"), roleTaken, owner("1")}, "[304]"},
	} {
		fewRoles := everything()
		fewRoles[Roles] = Policy{Mode: Bounded, MaxCount: 1}
		for c, want := range map[*Cache]string{
			cacheOfThreads(everything(), NewestEffects(), x.events...): x.want,
			cacheOfThreads(everything(), Effects{}, x.events...):       all,
			cacheOfThreads(fewRoles, NewestEffects(), x.events...):     all,
		} {
			check(t, c)
			if got := fmt.Sprint(c.tables[Threads].recs.ids(100)); got != want {
				t.Errorf("%s, with %+v: the threads are %s, want %s", x.name, c.by.effects, got, want)
			}
		}
	}
}

func TestThreadCountsItsMessages(t *testing.T) {
	message := func(name, fields string) testEvent {
		return testEvent{name, `{"guild_id":"100","channel_id":"301",` + fields + `}`}
	}
	events := []testEvent{
		message("MESSAGE_CREATE", `"id":"301"`), message("MESSAGE_CREATE", `"id":"500"`),
		message("MESSAGE_CREATE", `"id":"501"`), message("MESSAGE_DELETE", `"id":"500"`),
		message("MESSAGE_DELETE_BULK", `"ids":["301","501","400"]`),
	}
	for effects, want := range map[Effects]string{{}: "2 of 3", NewestEffects(): "1 of 5"} {
		thread, _ := cacheOfThreads(everything(), effects, events...).Channel(301)
		got := fmt.Sprintf("%s of %s", jsonscan.Get(thread, "message_count"), jsonscan.Get(thread, "total_message_sent"))
		if got != want {
			t.Errorf("with %+v the thread has %s messages, want %s", effects, got, want)
		}
	}
}

func TestScheduledEventThatIsOverIsDropped(t *testing.T) {
	for status, isOver := range map[int]bool{1: false, 2: false, 3: true, 4: true} {
		update := testEvent{"GUILD_SCHEDULED_EVENT_UPDATE", fmt.Sprintf(`{"guild_id":"100","id":"801","status":%d}`, status)}
		for effects, want := range map[Effects]bool{{}: true, NewestEffects(): !isOver} {
			if _, got := cacheOfThreads(everything(), effects, update).Object(ScheduledEvents, Ref{100, 801}); got != want {
				t.Errorf("status %d with %+v: cached is %v", status, effects, got)
			}
		}
	}
}

func TestScheduledEventGoesWithItsChannel(t *testing.T) {
	create := testEvent{"GUILD_SCHEDULED_EVENT_CREATE", `{"guild_id":"100","id":"802","status":1,"channel_id":"202"}`}
	deletion := testEvent{"CHANNEL_DELETE", `{"guild_id":"100","id":"202","type":2}`}
	for effects, want := range map[Effects]string{{Implied: true}: "[801 802]", NewestEffects(): "[801]"} {
		c := cacheOfThreads(everything(), effects, create, deletion)
		check(t, c)
		if got := fmt.Sprint(c.tables[ScheduledEvents].recs.ids(100)); got != want {
			t.Errorf("with %+v the scheduled events are %s, want %s", effects, got, want)
		}
	}
}

// The result of Before is part of the replicated state, so under older rules its bytes have to stay as they were.
func TestWholeBefore(t *testing.T) {
	for _, x := range []struct{ event, d, old, now string }{
		{"THREAD_DELETE", `{"guild_id":"100","id":"302"}`,
			`{"id":"302","parent_id":"202","name":"another"}`, `{"guild_id":"100","id":"302","parent_id":"202","name":"another"}`},
		{"STAGE_INSTANCE_DELETE", `{"guild_id":"100","id":"701"}`, `{"id":"701","topic":"t"}`, `{"guild_id":"100","id":"701","topic":"t"}`},
		{"GUILD_STICKERS_UPDATE", `{"guild_id":"100","stickers":[]}`, "", `[{"guild_id":"100","id":"601","name":"wave"}]`},
		{"GUILD_EMOJIS_UPDATE", `{"guild_id":"100","emojis":[]}`, "", `[{"id":"501","name":"smile"}]`},
	} {
		for effects, want := range map[Effects]string{{}: x.old, NewestEffects(): x.now} {
			c := filled(everything())
			c.Follow(effects)
			if got := c.Before(x.event, []byte(x.d)); string(got) != want {
				t.Errorf("%s with %+v: got %s, want %s", x.event, effects, got, want)
			}
		}
	}
}

func TestRebuiltGuildBringsNoOldNameBack(t *testing.T) {
	c := filled(everything())
	for _, e := range []testEvent{
		{"GUILD_SCHEDULED_EVENT_UPDATE", `{"guild_id":"100","id":"801","creator":{"id":"1","username":"old"}}`},
		{"GUILD_STICKERS_UPDATE", `{"guild_id":"100","stickers":[{"id":"601","user":{"id":"1","username":"old"}}]}`},
		{"PRESENCE_UPDATE", `{"guild_id":"100","status":"idle","user":{"id":"1","username":"old"}}`},
		{"GUILD_MEMBER_UPDATE", `{"guild_id":"100","user":{"id":"1","username":"new"}}`},
	} {
		c.Apply(0, 1, e.name, []byte(e.d))
	}
	guild := string(c.AppendGuildCreate(nil, 100, GuildView{Members: AllMembers, Presences: true}))
	if strings.Contains(guild, `"old"`) || strings.Count(guild, `"username":"new"`) != 4 {
		t.Errorf("the guild is %s", guild)
	}
}
