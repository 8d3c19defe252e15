package why

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/interactions"
)

// mostIncidents is how many past gaps and outages are listed.
const mostIncidents = 10

// findings lists what may have kept events from coming since a time, the weightiest first: what is broken now, what
// was, and what may be meant as it is.
func (w *world) findings(since time.Time) []admin.Verdict {
	all := []admin.Verdict{}
	add := func(v admin.Verdict, holds bool) {
		if holds {
			all = append(all, v)
		}
	}
	add(w.noLeader())
	add(w.botsHeld())
	add(notInGuild.suspect("invite it again", "the bot isn't in %s", list(w.left, w.names.guild)), len(w.left) > 0)
	add(guildUnavailable.suspect("", "Discord has an outage of %s", list(w.unavailable, w.names.guild)),
		len(w.unavailable) > 0)
	if !w.leaderless && w.held == "" { // or all shards are down for that reason
		all = append(all, w.shardFindings()...)
	}
	add(w.noWorker())

	deaf := !w.intents.Brings(discord.EventMessageCreate, true)
	intent := missingIntent.suspect(w.hintIntent(discord.IntentGuildMessages),
		"the bot lacks the intent GUILD_MESSAGES, so Discord sends it no messages of guilds")
	hidden := channelHidden.suspect(hintView,
		"the bot can't see %s, and gets no message that is written there", list(w.hidden, w.names.channel))
	add(intent, deaf && w.listens)
	if w.hiddenIsAsked {
		hidden.Level = levelError
	}
	add(hidden, w.hiddenIsAsked)
	all = append(all, w.incidents(since)...)
	add(intent, deaf && !w.listens)
	add(hidden, len(w.hidden) > 0 && !w.hiddenIsAsked)
	return all
}

// shardFindings has one finding for all shards in the same trouble.
func (w *world) shardFindings() (out []admin.Verdict) {
	if w.bot.Layout == 0 && len(w.shards) == 0 {
		return []admin.Verdict{disconnected.suspect("`botnode status` says why", "the bot has no shards yet")}
	}
	ids := make(map[admin.Verdict][]int)
	for i := range w.shards {
		v, troubled := w.trouble(&w.shards[i])
		if !troubled {
			continue
		}
		if ids[v] == nil {
			out = append(out, v)
		}
		ids[v] = append(ids[v], w.shards[i].ID)
	}
	for i, v := range out {
		out[i].Message = fmt.Sprintf("shard %s %s", list(ids[v], strconv.Itoa), v.Message)
	}
	return out
}

// trouble says what keeps a shard from its events, in a sentence that lacks its subject.
func (w *world) trouble(sh *admin.Shard) (admin.Verdict, bool) {
	const hint = "`botnode status` says why"
	switch {
	case sh.State == "manual":
		return parked.suspect("`botnode shard connect`", "is parked: an operator has disconnected it"), true
	case sh.State == "refused":
		return disconnected.suspect(hint, "is refused by Discord: %s", w.bot.Fatal), true
	case sh.State == "unassigned":
		return disconnected.suspect(hint, "has no node"), true
	case sh.State == "stalled":
		return disconnected.suspect(hint, "is on a node that has no leader"), true
	case sh.Paused:
		return backlogFull.suspect(hint, "isn't read, since too many events wait for handlers"), true
	case sh.State != "ready" && sh.SessionID == "":
		return disconnected.suspect(hint, "has no session, so its events are lost"), true
	case sh.State != "ready":
		return disconnected.suspect(hint, "isn't connected to Discord; its events come late if it resumes"), true
	case len(sh.Lacks) > 0:
		return eventsMissing.suspect("`botnode shard renew`",
			"gets no %s any more, though other shards do", strings.Join(sh.Lacks, ", ")), true
	}
	return admin.Verdict{}, false
}

// gapReasons explains the kinds of fsm.GapRecord.
var gapReasons = map[string]string{
	"session":    "its session couldn't be resumed",
	"planned":    "its session was replaced on purpose",
	"jump":       "Discord left out events when it resumed",
	"elsewhere":  "another cluster had its session",
	"state":      "its session came from another cluster",
	"succession": "a new session took over without agreeing with the old one",
}

// incidents lists what ended since a time, the newest first: gaps, which lose events, and then outages, which only
// delay them. An outage counts if an interaction can expire in it.
func (w *world) incidents(since time.Time) (out []admin.Verdict) {
	add := func(v admin.Verdict, ended int64) {
		if v.AtMS = ended; ended >= since.UnixMilli() {
			out = append(out, v)
		}
	}
	for _, g := range slices.Backward(w.gaps) {
		inScope := slices.ContainsFunc(w.shards, func(sh admin.Shard) bool { return overlap(sh, g.Shard) })
		if inScope && g.Kind != fsm.GapConsumer {
			add(gap.suspect("ask the user to try again",
				"shard %d had a gap until %s ago, in which events may be lost: %s",
				g.Shard.Index, w.age(time.UnixMilli(g.At)), cmp.Or(gapReasons[g.Kind], g.Kind)), g.At)
		}
	}
	for _, o := range w.outages {
		if lengthOf(o) >= interactions.AnswerWindow {
			add(outage.suspect(hintOutage, "the cluster was down for %s until %s ago, and couldn't answer commands",
				lasting(lengthOf(o)), w.age(time.UnixMilli(o.AtMS))), o.AtMS)
		}
	}
	return out[:min(len(out), mostIncidents)]
}

// overlap reports whether a shard may have guilds in common with one that may be of an earlier shard count.
func overlap(sh admin.Shard, other fsm.ShardKey) bool {
	a, b := sh.Total, int(other.Layout)
	for b != 0 {
		a, b = b, a%b
	}
	return a == 0 || sh.ID%a == int(other.Index)%a
}
