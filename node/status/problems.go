package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/problem"
	"github.com/botnode/botnode/shard/protocol"
)

// The cures that add a machine. A node doesn't know whether `botnode setup` has made it, so they name both ways.
const (
	joinCure = "run `botnode setup` again, or without setup `botnode join PEER`"
	addCure  = "`botnode setup HOST...`, naming all hosts, or without setup with `botnode join`"
)

// Facts are the input of Problems: the status, and what only this node knows.
type Facts struct {
	Status  *api.Status
	Reports map[string]Report
	Now     time.Time
	// Waiting are the nodes without which the bots don't start yet.
	Waiting []string
	// Refusal returns the error with which this node or the node at addr refuses the other's connections, or nil.
	Refusal func(addr string) error
	// DivergedAt is the log index at which no majority of the nodes agrees on the state's hash; nil if there is none.
	DivergedAt *uint64
	// MissingToken names a bot for which this node has no token, or "".
	MissingToken string
	// TLS says that the nodes speak TLS, which the cluster needs in order to store a bot's token.
	TLS bool
	// Removed says that this node was removed from its cluster.
	Removed bool
	// Rival is another cluster that runs the same bot, and one of its addresses; zero for none.
	Rival struct{ Cluster, Addr string }
	// JoinPeer is the peer of this node's last failed join, or "". JoinError is its error.
	JoinPeer  string
	JoinError error
	// Configs are the bots' replicated configurations.
	Configs map[string]fsm.Config
	// SessionIntents holds, by bot, the intents that all of its sessions have.
	SessionIntents map[string]discord.Intents
	// Gaps holds the result of RecentGaps, by bot.
	Gaps map[string][]fsm.GapRecord
	// FailedTrials holds the trial of each bot of which fsm.Bot.IsFailing is true.
	FailedTrials map[string]fsm.Trial
	// Discord is what Discord refuses to single nodes.
	Discord DiscordFacts
	// SlowDisks names the nodes of which fsm.State.HasSlowDisk is true.
	SlowDisks []string
	// RemovedBots names the bots that an operator has removed.
	RemovedBots []string
	// Requirements has an element for each bot that this node runs.
	Requirements []Requirements
	// Holds are the values of --hold-rules, by node.
	Holds map[string]uint64
}

// finder collects problems. Each of its methods looks for one kind of problem, and adds what it finds to out.
type finder struct {
	Facts
	out   []api.Problem
	notes []api.Problem
}

func (f *finder) add(code, hint, format string, args ...any) {
	f.out = append(f.out, api.Problem{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// note adds something that follows from the owner's choice, and so is no problem.
func (f *finder) note(code, hint, format string, args ...any) {
	f.notes = append(f.notes, api.Problem{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// nodeFlagCure says how all nodes get a flag that is no setting of the bot.
func nodeFlagCure(flag, value string) string {
	variable := "BOTNODE_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
	return fmt.Sprintf("run `botnode setup --node-env %s=%s`, or without setup start the nodes with `--%s=%[2]s`",
		variable, value, flag)
}

// problemsByBot returns a problem for each of a node's facts, ordered by their bots and keys.
func problemsByBot[K ~string, V any](
	facts map[string]map[K]V, describe func(bot string, key K, fact V) api.Problem,
) (problems []api.Problem) {
	for _, bot := range slices.Sorted(maps.Keys(facts)) {
		for _, key := range slices.Sorted(maps.Keys(facts[bot])) {
			problems = append(problems, describe(bot, key, facts[bot][key]))
		}
	}
	return problems
}

// Problems lists what an operator should know, the worst first, and the notes, which need no action.
func Problems(facts Facts) (problems, notes []api.Problem) {
	f := finder{Facts: facts, out: []api.Problem{}}
	switch f.Status.State {
	case "idle":
		f.notInCluster()
	case "joining":
		f.add("joining", joinCure, "this node is joining a cluster and has not been admitted yet")
	default:
		f.cluster()
		for i := range f.Status.Bots {
			f.bot(&f.Status.Bots[i])
		}
		f.removedBots()
		f.nodes()
		f.routes()
		f.rules()
		f.held()
	}
	f.slowDisks()
	f.out = append(f.out, diskProblems(f.Reports)...)
	f.out = append(f.out, reportedProblems(f.Reports)...)
	if f.DivergedAt != nil {
		f.add("state_differs",
			"compare the output of `botnode status` and GET /v1/digest on all nodes; "+
				"if the nodes' states keep differing, restore a backup",
			"the nodes' states differ at Raft log index %d, and no majority agrees", *f.DivergedAt)
	}
	for i := range f.Requirements {
		if c, known := f.Configs[f.Requirements[i].Bot]; known {
			f.out = append(f.out, IntentProblems(&f.Requirements[i], discord.Intents(c.Intents))...)
			f.out = append(f.out, CacheProblems(&f.Requirements[i], &c)...)
		}
	}
	f.membership()
	return f.out, f.notes
}

// notInCluster says why this node is in no cluster, unless it was removed from one.
func (f *finder) notInCluster() {
	if f.Removed {
		return // membership reports that
	}
	if f.JoinPeer == "" {
		f.add("not_in_cluster", joinCure, "this node belongs to no cluster yet")
		return
	}
	f.add("not_in_cluster", cmp.Or(errs.Hint(f.JoinError), joinCure),
		"this node belongs to no cluster yet: still trying to join %s: %v", f.JoinPeer, f.JoinError)
}

// cluster finds the problems of the cluster as a whole.
func (f *finder) cluster() {
	st := f.Status
	if p, lost := QuorumProblem(st); lost {
		f.out = append(f.out, p)
		return // the problems below would all follow from the lost quorum
	}
	if st.Leader == nil {
		f.add("no_leader", "check another node's view with `botnode status --http URL`",
			"no leader is known: %d voters are alive, and %d are needed", st.Quorum.Have, st.Quorum.Need)
	}
	if st.Stale {
		f.add("stale", f.staleCure(),
			"no recent contact with a leader: this node handles no events, and its status may be stale")
	}
	if len(f.Waiting) > 0 {
		f.add("waiting_for_nodes",
			"add those nodes with "+addCure+"; after --sync-timeout the bot starts without them",
			"the bot has not started: waiting for %s", strings.Join(f.Waiting, ", "))
	}
	if n := withoutRoom(st); n > 0 {
		f.add("no_room", "add a node, or raise the limit: "+nodeFlagCure("max-shards", "N"),
			"%s unassigned: all available nodes have reached --max-shards", plural.Of(n, "shard"))
	}
}

// bot finds the problems of one bot.
func (f *finder) bot(b *api.Bot) {
	if f.notRun(b) {
		return // its other problems follow from this one
	}
	if p, ok := APIMismatch(f.requirements(b.Name), f.Configs[b.Name].API); ok {
		f.out = append(f.out, p)
	}
	if b.Fatal != "" {
		f.refused(b)
	}
	if noQuorum(f.Status) {
		return // the rest follows from that, or can't be cured without a majority
	}
	if p := backlogProblem(b); p.Code != "" {
		f.out = append(f.out, p)
	}
	f.contested(b)
	f.shards(b)
	f.worker(b)
	f.failingRelease(b)
	f.unreadyNodes(b)
	f.refusedByDiscord(b)
	f.differingFlags(b)
	f.placement(b)
	f.gaps(b)
	if b.DeadLetters > 0 {
		f.add("dead_letters", "see them with `botnode dead-letter list`",
			"bot %s has %s", b.Name, plural.Of(b.DeadLetters, "dead letter"))
	}
	if b.RESTInvalid >= rest.DefaultInvalidLimit {
		f.add("rest_stopped",
			"other requests resume within ten minutes; "+
				"to find the handlers that sent the invalid ones, search the log for code=handler_refused",
			"bot %s made %d invalid requests in ten minutes; to avoid a Discord ban, it now only answers interactions",
			b.Name, b.RESTInvalid)
	}
	f.timers(b)
	f.waitingUsers(b)
	f.expiredCommands(b)
	if b.OldestMS > 60_000 && b.Unacked > 0 {
		f.add("handlers_lag",
			"failures are logged with code=handler_failed; `botnode status --watch` shows whether the backlog shrinks",
			"bot %s has %s unhandled (the oldest has waited %d s); %d of them wait for handler %s",
			b.Name, plural.Of(b.Unacked, "event"), b.OldestMS/1000, b.Backlog.Pending, b.Backlog.Handler)
	}
	if b.Identify.Limit > 0 && b.Identify.Remaining*10 < b.Identify.Limit {
		f.add("identify_budget", "avoid restarting sessions until Discord resets the daily limit",
			"bot %s has %d of %d session starts left today", b.Name, b.Identify.Remaining, b.Identify.Limit)
	}
}

// unconnectedShards reports a bot's shards that aren't connected to Discord, with the most likely cause.
func (f *finder) unconnectedShards(b *api.Bot) {
	waiting := unconnected(b)
	if waiting == "" || b.Fatal != "" { // Discord's refusal of a bot is reported as bot_refused
		return
	}
	switch {
	case f.MissingToken == b.Name:
		f.add("shards_not_ready", "store a token with `botnode bot-token set`",
			"bot %s: this node has no token for the bot, and serves none of its shards", b.Name)
	case b.Backlog.Paused:
		f.add("shards_not_ready", "the shards connect once the event backlog shrinks",
			"bot %s: %s%s", b.Name, waiting, nextTry(f.Status, b.Name))
	case f.waitsForGatewayInfo(b):
		f.shardsWaitForGatewayInfo(b, waiting)
	case f.identifying(b):
		f.add("shards_not_ready",
			"wait with `botnode wait --for ready`. "+
				"If that takes over a minute, look for code=ready_late in the log of the shard's node",
			"bot %s: %s: shards start their sessions one after the other, as Discord requires", b.Name, waiting)
	default:
		f.add("shards_not_ready", "if it persists, look in the log of the shard's node for "+
			"code=gateway_unreachable, discord_unreachable, identify_paused or ready_late",
			"bot %s: %s%s", b.Name, waiting, nextTry(f.Status, b.Name))
	}
}

// shards finds the problems of a bot's shards and their sessions.
func (f *finder) shards(b *api.Bot) {
	f.unconnectedShards(b)
	f.gatewayInfoUnread(b)
	if n := b.ShardsByState["manual"]; n > 0 && !b.Manual {
		f.add("shards_disconnected", "reconnect each shard with `botnode shard connect N`",
			"bot %s: an operator has disconnected %d of its shards", b.Name, n)
	}
	if b.Fullest >= protocol.GrowAtGuilds && b.GrowingTo == 0 {
		f.add("shards_crowded", fmt.Sprintf("add shards with `botnode reshard --to %d`", nextLayout(b)),
			"bot %s: a shard has %d guilds, and Discord refuses new sessions above %d guilds per shard",
			b.Name, b.Fullest, protocol.MaxGuilds)
	}
	if b.GrowingTo > 0 {
		f.add("shards_growing", fmt.Sprintf(
			"wait for resharding to finish; `botnode reshard --to %d` shows the time remaining", b.GrowingTo),
			"bot %s is resharding to %d shards: %d are done", b.Name, b.GrowingTo, b.Grown)
	}
	f.missingEvents(b)
	if f.withheld(b) {
		return // the two problems below would follow from the withheld intents
	}
	switch {
	case b.RefusedSession != "":
		f.successorRefused(b)
	case b.OldIntents > 0:
		f.add("sessions_outdated",
			"no action is needed: the sessions are replaced one by one, within Discord's daily limit; "+
				"`botnode status --watch` shows the progress",
			"bot %s: %d of %d sessions still use the previous intents", b.Name, b.OldIntents, b.Layout)
	}
}

// nodes finds the problems of single nodes, and of how the nodes are run.
func (f *finder) nodes() {
	voters := 0
	for _, node := range f.Status.Nodes {
		if node.Voter {
			voters++
		}
		var refused error
		if !node.Alive {
			refused = f.Refusal(node.ClusterAddr)
		}
		switch {
		case refused != nil:
			f.add("node_refused",
				"fix the error shown above. If the other nodes reject this node, run `botnode status` on one of them",
				"the connection between node %s and this node was rejected: %v", node.ID, refused)
		case !node.Alive && noQuorum(f.Status):
			f.add("node_down", "restart the node; removing it isn't possible while the cluster has no quorum",
				"node %s is %s",
				node.ID, node.Condition())
		case !node.Alive:
			f.add("node_down", "start its machine or its node, whose log says why it has stopped; "+
				"if it is lost for good, replace it with `botnode setup`, "+
				"or without setup run `botnode node remove "+node.ID+"`",
				"node %s is %s", node.ID, node.Condition())
		case node.Lagging && node.Voter && !noQuorum(f.Status):
			f.lagging(&node)
		case node.Outdated && !noQuorum(f.Status):
			f.add("node_outdated",
				"run `botnode restart` in the bot's folder, which gives all hosts the same build and variables",
				"node %s has missed a deploy, a rollback or a change of variables: "+
					"it runs no handlers while another node can", node.ID)
		case node.Draining && !noQuorum(f.Status):
			f.add("node_draining", "to let the node run shards again, run `botnode undrain "+node.ID+"`",
				"node %s is draining: it gets no shards", node.ID)
			f.out[len(f.out)-1].Node = node.ID
		}
	}
	if noQuorum(f.Status) {
		return // no node can join, and no backup is saved
	}
	if len(f.Status.Nodes) == 1 {
		f.note("few_voters", "to survive that, add two more nodes with "+addCure,
			"the cluster has one node, and doesn't survive its loss")
	} else if voters > 0 && voters < 3 {
		f.add("few_voters", "add another node with "+addCure,
			"too few voters (%d): the cluster does not survive the loss of a node", voters)
	}
	if overdue := overdueBackup(f.Reports, f.Status.Leader, f.Now); overdue != "" {
		f.add("backup_overdue", "look for code=backup_failed in the leader's log; set --backup-dir on every node",
			"%s", overdue)
	}
	f.thinnedBackups()
	f.differentVersions()
	if f.Status.Insecure {
		f.add("insecure", "use TLS between the nodes", "this node runs with --insecure")
	}
}

// membership reports that this node was removed from its cluster, or that a second cluster lists it as a member.
func (f *finder) membership() {
	if f.Removed {
		f.add("removed", "move the data directory aside, start the node with an empty one, and "+joinCure,
			"this node was removed from its cluster")
	}
	if f.Rival.Cluster != "" {
		f.add("second_cluster",
			"stop one of the two clusters. If this node should no longer be in the other cluster, "+
				"run `botnode node remove "+f.Status.ID+"` on that cluster. "+
				"If it should, restart this node with an empty data directory, and join that cluster again",
			"cluster %s (at %s) runs the same bot and lists this node as a member: each event is handled twice",
			f.Rival.Cluster, f.Rival.Addr)
	}
}

// silent reports whether Discord refuses some bot and no bot has a connected shard, so that no user gets an answer.
func silent(bots []api.Bot) bool {
	refused := false
	for _, b := range bots {
		if b.ShardsByState["ready"] > 0 {
			return false
		}
		refused = refused || b.Fatal != ""
	}
	return refused
}

// Health sums the problems up: ok, degraded or down.
func Health(st *api.Status) string {
	if st.Leader == nil || st.Stale || silent(st.Bots) || slices.ContainsFunc(st.Bots, isInCrashLoop) {
		return "down"
	}
	for _, p := range st.Problems {
		if p.Code == "bot_removed" && len(st.Bots) > 0 {
			continue // other bots still run
		}
		if problem.Kinds[p.Code] != problem.Advisory {
			return "degraded"
		}
	}
	return "ok"
}
