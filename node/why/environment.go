package why

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

// environment is what is known of a bot and its cluster, apart from single events. Verdicts on events, and findings
// about events that may be missing, are pure functions of the environment and of the events' facts.
type environment struct {
	now   time.Time
	names names

	leaderless bool            // no leader has answered this node lately
	held       string          // why no bot may run, or ""
	outages    []api.Happening // the newest first
	bot        api.Bot
	gaps       []fsm.GapRecord // the oldest first
	lastStop   fsm.Stop        // of the worker
	intents    discord.Intents
	// listens says that a handler or the worker wants messages.
	listens bool
	// writable has the channels of failed requests in which the bot may write now.
	writable map[discord.Snowflake]bool

	// The following fields cover only the shards, guilds and channels that the query's events would have come from.

	shards      []api.Shard
	left        []discord.Snowflake // guilds that the bot isn't in
	unavailable []discord.Snowflake
	hidden      []discord.Snowflake // channels that the bot can't see
	// hiddenIsAsked says that hidden is the channel that the query names, not just some channel in a guild of the user.
	hiddenIsAsked bool
}

func (env *environment) age(t time.Time) string { return formatDuration(env.now.Sub(t)) }

func (env *environment) due(t time.Time) string {
	if t.After(env.now) {
		return "due in " + formatDuration(t.Sub(env.now))
	}
	return "overdue by " + env.age(t)
}

// noticeableOutage is how much of an event's time an outage must have taken to be named as the reason for a delay.
const noticeableOutage = time.Second

// downBetween returns the length of an outage that has noticeably delayed what happened between from and to: the outage
// took a noticeable part of that time, or it was noticeable and from lies within it.
func (env *environment) downBetween(from, to time.Time) (time.Duration, bool) {
	for _, o := range env.outages {
		sharedMS := min(o.AtMS, to.UnixMilli()) - max(o.SinceMS, from.UnixMilli())
		beganInOutage := o.SinceMS <= from.UnixMilli() && from.UnixMilli() <= o.AtMS
		beganInLongOutage := beganInOutage && lengthOf(o) >= noticeableOutage
		if sharedMS >= noticeableOutage.Milliseconds() || beganInLongOutage {
			return lengthOf(o), true
		}
	}
	return 0, false
}

func lengthOf(o api.Happening) time.Duration {
	return time.Duration(o.AtMS-o.SinceMS) * time.Millisecond
}

const hintOutage = "the web console's timeline shows which nodes were down"

// noLeader returns the finding that this node has no leader, and whether that is so.
func (env *environment) noLeader() (api.Verdict, bool) {
	return outage.suspect("`botnode status` shows which nodes are missing",
		"this node has no leader: the cluster is down, or the node is cut off from it"), env.leaderless
}

// botsHeld returns the finding that the bots are held offline, and whether that is so.
func (env *environment) botsHeld() (api.Verdict, bool) {
	return held.suspect("`botnode unhold`", "the bots are held offline: %s", env.held), env.held != ""
}

// noWorker returns the finding that the bot's worker isn't running, and whether that is so.
func (env *environment) noWorker() (api.Verdict, bool) {
	worker := env.bot.Worker
	if worker == nil {
		return api.Verdict{}, false
	}
	if worker.Stop != nil {
		return stopped.suspect("`botnode resume` starts it", "the bot is stopped"), true
	}
	if worker.State == api.WorkerWaiting {
		return workerDown.suspect("run `botnode deploy` in the bot's folder", "the bot isn't deployed yet"), true
	}
	if worker.State != api.WorkerDown && worker.State != api.WorkerStarting {
		return api.Verdict{}, false
	}
	// Worker.Why isn't quoted, since it may contain the worker's output about other events.
	return workerDown.suspect("`botnode worker status` shows the worker's processes and its last crash",
		"the bot has no active worker"), true
}

// workerLacksIntent reports whether an event was left to a worker whose intents don't bring it.
func (env *environment) workerLacksIntent(f *facts) bool {
	worker := env.bot.Worker
	others := slices.ContainsFunc(f.Wanted, func(handler string) bool { return handler != workerHandler })
	return worker != nil && f.reader != "" && len(f.runs) == 0 && !others &&
		worker.Intents != 0 && !discord.Intents(worker.Intents).Brings(f.Type, f.Guild != 0)
}

// hintProgramIntent is the hint for workers and clients. They get only the intents that they ask for, whatever the
// cluster's configuration has.
const hintProgramIntent = "add the intent in the bot's code, and deploy that; " +
	"a privileged one must also be enabled in Discord's developer portal"

// hintIntent says how to give the bot the intents that it lacks.
func (env *environment) hintIntent(lacks discord.Intents) string {
	if worker := env.bot.Worker; worker != nil && !discord.Intents(worker.Intents).Has(lacks) {
		return hintProgramIntent
	}
	hint := fmt.Sprintf("`botnode config set intents=%s`", (env.intents | lacks).Setting(0))
	if lacks&discord.IntentsPrivileged != 0 {
		return "enable the intent in Discord's developer portal, then " + hint
	}
	return hint
}
