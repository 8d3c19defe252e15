package why

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// world is what is known of a bot and its cluster, apart from single events. Verdicts and findings are pure functions
// of it and of the facts.
type world struct {
	now   time.Time
	names names

	leaderless bool              // no leader has answered this node lately
	held       string            // why no bot may run, or ""
	outages    []admin.Happening // the newest first
	bot        admin.Bot
	gaps       []fsm.GapRecord // the oldest first
	intents    discord.Intents
	// listens says that a handler or the worker wants messages.
	listens bool
	// writable has the channels of failed requests in which the bot may write now.
	writable map[discord.Snowflake]bool

	// The following are limited to where the query's events would have come from.

	shards      []admin.Shard
	left        []discord.Snowflake // guilds that the bot isn't in
	unavailable []discord.Snowflake
	hidden      []discord.Snowflake // channels that the bot can't see
	// hiddenIsAsked says that hidden is the channel of the query, not just one in a guild of the user.
	hiddenIsAsked bool
}

func (w *world) age(t time.Time) string { return lasting(w.now.Sub(t)) }

func (w *world) due(t time.Time) string {
	if t.After(w.now) {
		return "due in " + lasting(t.Sub(w.now))
	}
	return "due since " + w.age(t)
}

// noticeableOutage is how much of an event's time an outage must have taken to be named as the reason for a delay.
const noticeableOutage = time.Second

// downBetween returns the length of an outage that took a noticeable part of a time.
func (w *world) downBetween(from, to time.Time) (time.Duration, bool) {
	for _, o := range w.outages {
		shared := min(o.AtMS, to.UnixMilli()) - max(o.SinceMS, from.UnixMilli())
		inside := o.SinceMS <= from.UnixMilli() && from.UnixMilli() <= o.AtMS
		if shared >= noticeableOutage.Milliseconds() || inside && lengthOf(o) >= noticeableOutage {
			return lengthOf(o), true
		}
	}
	return 0, false
}

func lengthOf(o admin.Happening) time.Duration {
	return time.Duration(o.AtMS-o.SinceMS) * time.Millisecond
}

const hintOutage = "the console's timeline shows which nodes were missing"

func (w *world) noLeader() (admin.Verdict, bool) {
	return outage.suspect("`botnode status` shows which nodes are missing",
		"this node has no leader: the cluster is down, or the node is cut off from it"), w.leaderless
}

func (w *world) botsHeld() (admin.Verdict, bool) {
	return held.suspect("`botnode release`", "the bots are held: %s", w.held), w.held != ""
}

func (w *world) noWorker() (admin.Verdict, bool) {
	worker := w.bot.Worker
	if worker == nil || worker.State != admin.WorkerDown && worker.State != admin.WorkerStarting {
		return admin.Verdict{}, false
	}
	// Worker.Why isn't quoted: it has output about other events.
	return workerDown.suspect("`botnode worker status` shows its copies and its last crash",
		"the bot has no active worker"), true
}

func (w *world) hintIntent(lacks discord.Intents) string {
	hint := fmt.Sprintf("`botnode config set intents=%s`", (w.intents | lacks).Setting(0))
	if lacks&discord.IntentsPrivileged != 0 {
		return "switch it on in Discord's developer portal, then " + hint
	}
	return hint
}
