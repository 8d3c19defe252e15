package status

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
	"github.com/botnode/botnode/shard/protocol"
)

// Facts are the input of Problems: the status, and what only this node knows.
type Facts struct {
	Status  *admin.Status
	Reports map[string]Report
	Now     time.Time
	// Waiting are the nodes without which the bots don't start yet.
	Waiting []string
	// Refusal returns the error if this node or the node at addr refuses the other's connections.
	Refusal func(addr string) error
	// Differs is the hash point at which no majority agrees; nil if there is none.
	Differs *uint64
	// Lacks names a bot for which this node has no token, or "".
	Lacks string
	// TLS: the nodes speak TLS, so that the cluster can keep a bot's token.
	TLS bool
	// Removed: this node was removed from its cluster.
	Removed bool
	// Rival is another cluster that runs the same bot, and one of its addresses; zero for none.
	Rival struct{ Cluster, Addr string }
	// JoinPeer is the peer of this node's last failed join, or "". JoinError is its error.
	JoinPeer  string
	JoinError error
	// Configs are the bots' replicated configurations.
	Configs map[string]fsm.Config
	// Begun holds, by bot, the intents that all of its sessions have.
	Begun map[string]discord.Intents
	// RemovedBots names the bots that an operator has removed.
	RemovedBots []string
	// Programs are the bots that this node runs.
	Programs []Program
	// Holds are the values of --hold-rules, by node.
	Holds map[string]uint64
}

// finder collects problems.
type finder struct {
	Facts
	out []admin.Problem
}

func (f *finder) add(code, hint, format string, args ...any) {
	f.out = append(f.out, admin.Problem{Code: code, Message: fmt.Sprintf(format, args...), Hint: hint})
}

// Problems lists what an operator should know, the worst first.
func Problems(facts Facts) []admin.Problem {
	f := finder{Facts: facts, out: []admin.Problem{}}
	switch f.Status.State {
	case "idle":
		f.outside()
	case "joining":
		f.add("joining", "botnode join PEER", "this node has begun to join a cluster and has not been admitted yet")
	default:
		f.cluster()
		for i := range f.Status.Bots {
			f.bot(&f.Status.Bots[i])
		}
		f.removedBots()
		f.nodes()
		f.rules()
		f.held()
	}
	f.out = append(f.out, diskProblems(f.Reports)...)
	f.out = append(f.out, toldProblems(f.Reports)...)
	if f.Differs != nil {
		f.add("state_differs", "compare `botnode status` and GET /v1/digest of all nodes; restore a backup if it stays",
			"the nodes' states differ at entry %d, and no majority agrees", *f.Differs)
	}
	for i := range f.Programs {
		if c, known := f.Configs[f.Programs[i].Bot]; known {
			f.out = append(f.out, Unfit(&f.Programs[i], discord.Intents(c.Intents))...)
			f.out = append(f.out, UnfitCaches(&f.Programs[i], &c)...)
		}
	}
	f.membership()
	return f.out
}

// outside says why this node is in no cluster, unless it was removed from one.
func (f *finder) outside() {
	const hint = "botnode join PEER"
	switch {
	case f.Removed:
	case f.JoinPeer != "":
		f.add("not_in_cluster", cmp.Or(admin.Hint(f.JoinError), hint),
			"this node belongs to no cluster yet: joining %s is tried again and again: %v", f.JoinPeer, f.JoinError)
	default:
		f.add("not_in_cluster", hint, "this node belongs to no cluster yet")
	}
}

// cluster finds what concerns the cluster as a whole.
func (f *finder) cluster() {
	st := f.Status
	if p, lost := Majority(st); lost {
		f.out = append(f.out, p)
		return // all below follows from it
	}
	if st.Leader == nil {
		f.add("no_leader", "botnode status --http URL of another node", "no leader is known: %d voters are alive, and %d are needed", st.Quorum.Have, st.Quorum.Need)
	}
	if st.Stale {
		f.add("stale", "check the network between the nodes", "no leader has answered this node of late: what it shows may be old, and it is quiet")
	}
	if len(f.Waiting) > 0 {
		f.add("waiting_for_nodes", "start them and have them join; or wait for --sync-timeout", "the bot has not started: it waits for %s", strings.Join(f.Waiting, ", "))
	}
	if n := withoutRoom(st); n > 0 {
		f.add("no_room", "start another node, or one with a larger --max-shards", "%s without a node: all that are up have as many as --max-shards allows", plural.Of(n, "shard"))
	}
}

// bot finds what concerns one bot.
func (f *finder) bot(b *admin.Bot) {
	if f.notRun(b) {
		return // its other problems follow from this one
	}
	if p, ok := Elsewhere(f.program(b.Name), f.Configs[b.Name].API); ok {
		f.out = append(f.out, p)
	}
	if b.Fatal != "" {
		f.refused(b)
	}
	if noMajority(f.Status) {
		return // the rest follows from that, or can't be cured without a majority
	}
	if p := backlogProblem(b); p.Code != "" {
		f.out = append(f.out, p)
	}
	f.contested(b)
	f.shards(b)
	f.worker(b)
	f.placement(b)
	if b.DeadLetters > 0 {
		f.add("dead_letters", "botnode dead-letter list", "bot %s has %s", b.Name, plural.Of(b.DeadLetters, "dead letter"))
	}
	if b.RESTInvalid >= rest.DefaultInvalidLimit {
		f.add("rest_stopped", "the log names the refused handlers as code=handler_refused; it ends within ten minutes",
			"bot %s only answers interactions, to avoid a ban by discord: %d invalid requests in ten minutes",
			b.Name, b.RESTInvalid)
	}
	f.timers(b)
	if b.OldestMS > 60_000 && b.Unacked > 0 {
		f.add("handlers_lag", "the log has the failures as code=handler_failed; `botnode status --watch` shows whether they get fewer",
			"bot %s has %s unhandled, the oldest for %d s, and %d of them wait for handler %s", b.Name, plural.Of(b.Unacked, "event"), b.OldestMS/1000, b.Backlog.Pending, b.Backlog.Handler)
	}
	if b.Identify.Limit > 0 && b.Identify.Remaining*10 < b.Identify.Limit {
		f.add("identify_budget", "wait for the daily reset; don't restart sessions", "bot %s has %d of %d session starts left", b.Name, b.Identify.Remaining, b.Identify.Limit)
	}
}

// shards finds what keeps a bot's shards from Discord.
func (f *finder) shards(b *admin.Bot) {
	switch waiting := unconnected(b); {
	case b.Fatal != "" || waiting == "":
	case f.Lacks == b.Name:
		f.add("shards_not_ready", "`botnode bot-token set` gives the cluster one", "bot %s: this node has no token of it, and serves none of its shards", b.Name)
	case b.Backlog.Paused:
		f.add("shards_not_ready", "they connect when the backlog has room again", "bot %s: %s%s", b.Name, waiting, nextTry(f.Status, b.Name))
	case f.beginning(b):
		f.add("shards_not_ready", "wait: `botnode wait --for ready`; after a minute the log of the shard's owner says why: look for code=ready_late",
			"bot %s: %s: they begin their sessions one after the other, as Discord has it", b.Name, waiting)
	default:
		f.add("shards_not_ready", "if it lasts, the log of the shard's owner says why: look for code=gateway_unreachable, discord_unreachable, identify_paused or ready_late",
			"bot %s: %s%s", b.Name, waiting, nextTry(f.Status, b.Name))
	}
	if n := b.ShardsByState["manual"]; n > 0 && !b.Manual {
		f.add("shards_disconnected", "botnode shard connect N", "bot %s: shards that an operator has disconnected: %d", b.Name, n)
	}
	if b.Fullest >= protocol.Crowded && b.GrowingTo == 0 {
		f.add("shards_crowded", fmt.Sprintf("`botnode reshard --to %d`", nextLayout(b)),
			"bot %s: a shard has %d guilds, and Discord begins no session for more than %d", b.Name, b.Fullest,
			protocol.MaxGuilds)
	}
	if b.GrowingTo > 0 {
		f.add("shards_growing", fmt.Sprintf("wait: `botnode reshard --to %d` says how long", b.GrowingTo), "bot %s gets %d shards: %d have their guilds", b.Name, b.GrowingTo, b.Grown)
	}
	f.lacking(b)
	switch {
	case f.withheld(b): // the other two follow from that
	case b.RefusedSession != "":
		f.successorRefused(b)
	case b.OldIntents > 0:
		f.add("sessions_outdated", "wait: they are replaced one by one while session starts are left; `botnode status --watch`",
			"bot %s: %d of %d sessions were begun with other intents than the configuration has now", b.Name, b.OldIntents, b.Layout)
	}
}

// nodes finds what concerns single nodes, and how they are run.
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
			f.add("node_refused", "do what it says; if it is this node that is refused, the status of another one shows the cluster",
				"node %s and this one don't speak: %v", node.ID, refused)
		case !node.Alive && noMajority(f.Status):
			f.add("node_down", "start it again; without a majority no node can be removed", "node %s is %s",
				node.ID, node.Status)
		case !node.Alive:
			f.add("node_down", "start it again, or `botnode node remove "+node.ID+"`", "node %s is %s", node.ID, node.Status)
		case noMajority(f.Status):
		case node.Lagging && node.Voter:
			f.lagging(&node)
		case node.Draining:
			f.add("node_draining", "botnode undrain "+node.ID, "node %s is draining: it gets no shards", node.ID)
		}
	}
	if noMajority(f.Status) {
		return // no node can join, and no backup is saved
	}
	if voters > 0 && voters < 3 {
		f.add("few_voters", "start another node and `botnode join` it", "voters: %d: the cluster does not survive the loss of a node", voters)
	}
	if overdue := overdueBackup(f.Reports, f.Status.Leader, f.Now); overdue != "" {
		f.add("backup_overdue", "look for code=backup_failed in the leader's log; give --backup-dir to every node", "%s", overdue)
	}
	if f.Status.Insecure {
		f.add("insecure", "use TLS between the nodes", "this node runs with --insecure")
	}
}

// membership says what keeps this node out of its cluster, or in two.
func (f *finder) membership() {
	if f.Removed {
		f.add("removed", "move its data directory aside, start it with an empty one, and `botnode join PEER`", "this node was removed from its cluster")
	}
	if f.Rival.Cluster != "" {
		f.add("second_cluster", "stop one of the two: `botnode node remove "+f.Status.ID+"` there, or leave this one, with an empty data directory, and join that",
			"cluster %s runs the same bot and counts this node as its own (%s): each event is handled twice", f.Rival.Cluster, f.Rival.Addr)
	}
}

// silent reports whether Discord refuses a bot and no bot has a connected shard, so that no user gets
// an answer.
func silent(bots []admin.Bot) bool {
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
func Health(st *admin.Status) string {
	if st.Leader == nil || st.Stale || silent(st.Bots) {
		return "down"
	}
	for _, p := range st.Problems {
		switch p.Code {
		case "few_voters", "insecure", "node_draining", "shards_disconnected", "placement_unknown_node", "shards_growing", "intents_differ", "config_differs":
		case "rules_held", "rules_not_held", "caches_differ":
		case "bot_removed":
			if len(st.Bots) == 0 {
				return "degraded"
			}
		default:
			return "degraded"
		}
	}
	return "ok"
}
