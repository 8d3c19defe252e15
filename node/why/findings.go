package why

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/node/status"
)

// maxIncidents is how many past gaps and outages are listed.
const maxIncidents = 10

// findings lists what may have kept events from arriving since a time, the most important first: what is broken now,
// then what was broken, and then settings that may be intended.
func (env *environment) findings(since time.Time) []api.Verdict {
	all := []api.Verdict{}
	add := func(v api.Verdict, holds bool) {
		if holds {
			all = append(all, v)
		}
	}
	add(env.noLeader())
	add(env.botsHeld())
	add(notInGuild.suspect("invite the bot again", "the bot isn't in %s", list(env.left, env.names.guild)),
		len(env.left) > 0)
	add(guildUnavailable.suspect("", "a Discord outage affects %s", list(env.unavailable, env.names.guild)),
		len(env.unavailable) > 0)
	if !env.leaderless && env.held == "" { // otherwise that is the reason why all shards are down
		all = append(all, env.shardFindings()...)
	}
	add(env.noWorker())

	lacksIntent := !env.intents.Brings(discord.EventMessageCreate, true)
	intent := missingIntent.suspect(env.hintIntent(discord.IntentGuildMessages),
		"the bot lacks the intent GUILD_MESSAGES, so it receives no guild messages")
	hidden := channelHidden.suspect(hintView,
		"the bot can't see %s, so it receives no messages from there", list(env.hidden, env.names.channel))
	add(intent, lacksIntent && env.listens)
	if env.hiddenIsAsked {
		hidden.Level = levelError
	}
	add(hidden, env.hiddenIsAsked)
	all = append(all, env.incidents(since)...)
	add(intent, lacksIntent && !env.listens)
	add(hidden, len(env.hidden) > 0 && !env.hiddenIsAsked)
	return all
}

// shardFindings returns what is wrong with the shards. Shards with the same trouble share one finding.
func (env *environment) shardFindings() (out []api.Verdict) {
	if env.bot.Layout == 0 && len(env.shards) == 0 {
		return []api.Verdict{disconnected.suspect("`botnode status` shows the cause", "the bot has no shards yet")}
	}
	ids := make(map[api.Verdict][]int)
	for i := range env.shards {
		v, troubled := env.trouble(&env.shards[i])
		if !troubled {
			continue
		}
		if ids[v] == nil {
			out = append(out, v)
		}
		ids[v] = append(ids[v], env.shards[i].ID)
	}
	for i, v := range out {
		out[i].Message = fmt.Sprintf("shard %s %s", list(ids[v], strconv.Itoa), v.Message)
	}
	return out
}

// trouble says what keeps a shard from its events, in a sentence that lacks its subject.
func (env *environment) trouble(sh *api.Shard) (api.Verdict, bool) {
	const hint = "`botnode status` shows the cause"
	switch {
	case sh.State == "manual":
		return parked.suspect("reconnect the shard with `botnode shard connect`",
			"was disconnected by an operator"), true
	case sh.State == "refused":
		return disconnected.suspect(hint, "is refused by Discord: %s", env.bot.Fatal), true
	case sh.State == "unassigned":
		return disconnected.suspect(hint, "is not assigned to a node"), true
	case sh.State == "stalled":
		return disconnected.suspect(hint, "is on a node that has no contact with a leader"), true
	case sh.Paused:
		return backlogFull.suspect(hint, "is paused: too many events are waiting for handlers"), true
	case sh.State != "ready" && sh.SessionID == "":
		return disconnected.suspect(hint, "has no session, so its events are lost"), true
	case sh.State != "ready":
		return disconnected.suspect(hint,
			"isn't connected to Discord; its events will arrive late if the session is resumed"), true
	case len(sh.Lacks) > 0:
		return eventsMissing.suspect("start a new session with `botnode shard renew`",
			"no longer receives %s, though other shards do", strings.Join(sh.Lacks, ", ")), true
	}
	return api.Verdict{}, false
}

// incidents lists the incidents that have ended since a time: first the gaps, which lose events, and then the outages,
// which only delay them. Within each kind the newest comes first. An outage counts only if it was long enough for an
// interaction to expire.
func (env *environment) incidents(since time.Time) (out []api.Verdict) {
	add := func(v api.Verdict, ended int64) {
		v.AtMS = ended
		if ended >= since.UnixMilli() {
			out = append(out, v)
		}
	}
	for _, g := range slices.Backward(env.gaps) {
		inScope := slices.ContainsFunc(env.shards, func(sh api.Shard) bool { return overlap(sh, g.Shard) })
		if inScope && g.Kind != fsm.GapConsumer {
			add(gap.suspect("ask the user to try again",
				"shard %d may have lost events during an interruption (gap) that ended %s ago: %s",
				g.Shard.Index, env.age(time.UnixMilli(g.At)), status.GapReason(g)), g.At)
		}
	}
	for _, o := range env.outages {
		if lengthOf(o) >= interactions.AnswerWindow {
			add(outage.suspect(hintOutage,
				"the cluster was down for %s and couldn't answer commands; it came back %s ago",
				formatDuration(lengthOf(o)), env.age(time.UnixMilli(o.AtMS))), o.AtMS)
		}
	}
	return out[:min(len(out), maxIncidents)]
}

// overlap reports whether two shards may have guilds in common. The other shard may be from an earlier number of
// shards.
func overlap(sh api.Shard, other fsm.ShardKey) bool {
	n := gcd(sh.Total, int(other.Layout))
	return n == 0 || sh.ID%n == int(other.Index)%n
}

// gcd returns the greatest common divisor of a and b.
func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
