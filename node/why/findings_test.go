package why

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

func TestConclusion(t *testing.T) {
	gapAt := func(layout, index uint32, after time.Duration) func(*environment) {
		return func(env *environment) {
			key := fsm.ShardKey{Layout: layout, Index: index}
			env.gaps = []fsm.GapRecord{{Shard: key, Kind: "session", At: t0.Add(after).UnixMilli()}}
		}
	}
	downFor := func(d time.Duration) func(*environment) {
		return func(env *environment) {
			env.outages = []api.Happening{{SinceMS: t0.UnixMilli(), AtMS: t0.Add(d).UnixMilli()}}
		}
	}
	shard := func(state, session string) func(*environment) {
		return func(env *environment) { env.shards[0].State, env.shards[0].SessionID = state, session }
	}
	deaf := func(env *environment) { env.intents, env.listens = discord.IntentGuilds, true }
	answer, failure := message(ran(story.Done, "", post(200, 0))), message(ran(story.Failed, "x"))
	chatter := message().skipping("chat", story.Filtered)
	const none, later = "no such event is on record; a possible cause: ", "a later event may be missing: "

	for _, tt := range []struct {
		name        string
		environment func(*environment)
		events      []*facts // the newest first
		want        string
	}{
		{"all is well", nil, nil, "nothing: "},
		{"gap", gapAt(2, 1, 0), nil, "gap?: " + none + "shard 1 may have lost events during an interruption (gap) that ended 1 min ago"},
		{"gap of another shard", gapAt(2, 0, 0), nil, "nothing: "},
		{"gap before a reshard", gapAt(1, 0, 0), nil, "gap?: "},
		{"gap before the search", gapAt(2, 1, -2*time.Hour), nil, "nothing: "},
		{"outage", downFor(9 * time.Second), nil, "outage?: " + none + "the cluster was down for 9.0 s"},
		{"election", downFor(time.Second), nil, "nothing: "},
		{"parked", shard("manual", "s"), nil, "parked?: " + none + "shard 1 was disconnected by an operator"},
		{"stranded", shard("resuming", "s"), nil, "disconnected?: " + none + "shard 1 isn't connected"},
		{"no session", shard("connecting", ""), nil, "disconnected?: " + none + "shard 1 has no session"},
		{"backlog", func(env *environment) { env.shards[0].Paused = true }, nil, "backlog_full?: "},
		{"held", func(env *environment) { env.held = "restored" }, nil, "held?: "},
		{"intent", deaf, nil, "missing_intent?: " + none + "the bot lacks the intent GUILD_MESSAGES"},
		{"hidden", func(env *environment) { env.hidden = []discord.Snowflake{general} }, nil, "channel_hidden?: "},

		{"hidden, and the user has only joined", func(env *environment) { env.hidden = []discord.Snowflake{general} },
			[]*facts{message().with(func(f *facts) { f.Type = "GUILD_MEMBER_ADD" })}, "channel_hidden?: no message"},
		{"hidden after an answer there",
			func(env *environment) { env.hidden, env.hiddenIsAsked = []discord.Snowflake{general}, true },
			[]*facts{answer}, "channel_hidden?: " + later},
		{"gap after an answer", gapAt(2, 1, time.Second), []*facts{answer}, "gap?: " + later},
		{"gap before an answer", gapAt(2, 1, -time.Second), []*facts{answer}, "answered: "},
		{"parked after an answer", shard("manual", "s"), []*facts{answer}, "parked?: " + later},
		{"no intent, but a command was answered", deaf, []*facts{answer}, "answered: "},
		{"a failure outweighs a suspicion", gapAt(2, 1, time.Second), []*facts{failure}, "failed: "},
		{"chatter after a failure", nil, []*facts{chatter, failure}, "failed: "},
		{"an answer after a failure", nil, []*facts{answer, failure}, "answered: "},
		{"a filter after an answer", nil, []*facts{chatter, answer, failure}, "filtered: "},
	} {
		env := quiet()
		if tt.environment != nil {
			tt.environment(env)
		}
		s := &search{query: story.Query{Since: t0.Add(-time.Hour)}, events: tt.events}
		why := env.explain(s, api.WhyQuery{Limit: 9})
		if got := short(why.Verdict); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestFailedAndLimit(t *testing.T) {
	answer, failure := message(ran(story.Done, "", post(200, 0))), message(ran(story.Failed, "x"))
	s := &search{events: []*facts{answer, failure, answer, failure}}
	for limit, more := range map[int]bool{1: true, 2: false} {
		why := quiet().explain(s, api.WhyQuery{Failed: true, Limit: limit})
		if len(why.Stories) != limit || why.More != more || why.Stories[0].Verdict.Cause != "failed" {
			t.Errorf("limit %d: %+v", limit, why)
		}
	}
}
