package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
)

// This file finds the nodes that couldn't run a bot if they had to take it over now. Each node checks itself, and says
// the result in its report. A cause that the replicated state knows, such as a failed install, is an obstacle instead.

// Readiness is what a node has found out about its own ability to run one bot. The zero value has no fault.
type Readiness struct {
	// NoToken is set if neither the cluster nor the node's settings give the node a token.
	NoToken bool `json:"no_token,omitempty"`
	// NoDiscord says why the node can't reach Discord, or is "".
	NoDiscord string `json:"no_discord,omitempty"`
	// Command is nil if the node was given no command for the bot's worker.
	Command *CommandCheck `json:"command,omitempty"`
}

// CommandCheck is what a node has found out about its worker's command.
type CommandCheck struct {
	// NoRuntime says why the command's program, such as node or python3, can't be started, or is "".
	NoRuntime string `json:"no_runtime,omitempty"`
	// NoCode is set if the command is to run in the node's own folder, and that folder seems to lack the bot's code.
	NoCode bool `json:"no_code,omitempty"`
	// Runtimes are what the node runs the bot with.
	Runtimes Runtimes `json:"runtimes,omitzero"`
}

// Runtimes are programs with their major versions, such as "npm 12". A field is "" if the bot doesn't use such a
// program, or if its version is unknown.
type Runtimes struct {
	Node           string `json:"node,omitempty"`
	Python         string `json:"python,omitempty"`
	PackageManager string `json:"package_manager,omitempty"`
}

// fault is a reason why a node can't run a bot, with its cure.
type fault struct{ why, cure string }

// readiness returns what the nodes say about a bot, by node. It lacks the nodes that are still starting or are drained,
// and those that don't have the bot in their settings.
func (f *finder) readiness(bot string) map[string]Readiness {
	all := make(map[string]Readiness)
	for _, node := range f.Status.Nodes {
		r, reported := f.Reports[node.ID].Readiness[bot]
		if reported && !node.CatchingUp && !node.Draining {
			all[node.ID] = r
		}
	}
	return all
}

// unreadyNodes reports the nodes that can't run a bot, in one problem for each cause. A node that was given no
// command gets a note instead. A placement excludes no node, since the bot runs on the others when the preferred ones
// are down.
func (f *finder) unreadyNodes(b *api.Bot) {
	all := f.readiness(b.Name)
	var unready groups
	var commandless []string
	cures := make(map[string]string)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if lacksCommand(b.Worker, id, all) {
			commandless = append(commandless, id)
			continue
		}
		for _, fault := range f.faults(b, all[id]) {
			unready.add(fault.why, id)
			cures[fault.why] = fault.cure
		}
	}
	for _, g := range unready {
		f.add("node_cannot_run_bot", cures[g.key], "bot %s can't run on %s: %s", b.Name, g, g.key)
	}
	if len(commandless) > 0 {
		f.note("node_without_command", "to change that, start the node with `botnode start ... -- COMMAND`",
			"no command was given to %s, so the worker of bot %s never runs there",
			strings.Join(commandless, ", "), b.Name)
	}
	f.differentRuntimes(b.Name, all)
}

// differentRuntimes notes the programs whose major versions differ between the nodes. It is no problem by itself, as
// the nodes are upgraded one after the other, but a bot that works on one of them may fail after a take-over.
func (f *finder) differentRuntimes(bot string, all map[string]Readiness) {
	var node, python, manager groups
	for _, id := range slices.Sorted(maps.Keys(all)) {
		if check := all[id].Command; check != nil {
			node.add(check.Runtimes.Node, id)
			python.add(check.Runtimes.Python, id)
			manager.add(check.Runtimes.PackageManager, id)
		}
	}
	var differences []string
	for _, versions := range []groups{node, python, manager} {
		if len(versions) < 2 {
			continue
		}
		for _, g := range versions {
			differences = append(differences, g.key+" on "+g.String())
		}
	}
	if len(differences) > 0 {
		f.note("runtimes_differ", "install the same versions on all servers, and run `botnode deploy`",
			"bot %s may behave differently after a take-over, because its nodes have different versions: %s",
			bot, strings.Join(differences, "; "))
	}
}

// faults lists what keeps a node from running a bot.
func (f *finder) faults(b *api.Bot, r Readiness) (out []fault) {
	if r.NoToken && f.someNodeMayHaveToken(b.Name) { // otherwise shards_not_ready says it, at every node
		out = append(out, fault{"the bot's token is missing there", tokenCure(f.TLS)})
	}
	if r.NoDiscord != "" {
		out = append(out, fault{r.NoDiscord,
			"check that machine's DNS, firewall and HTTPS_PROXY, unless Discord itself is down; " +
				"the node checks again within a minute"})
	}
	if r.Command == nil {
		return out
	}
	if r.Command.NoRuntime != "" {
		out = append(out, fault{r.Command.NoRuntime,
			"install that program there, in a folder of the node's PATH, and let the node's user run it"})
	}
	if r.Command.NoCode && f.activeNodeHasCode(b) {
		out = append(out, fault{"the node's working directory lacks the bot's code",
			"copy the code there, or start the nodes with --accept-deploys and use `botnode deploy`"})
	}
	return out
}

// tokenCure says how a node gets a bot's token. Only a cluster with TLS can store one.
func tokenCure(tls bool) string {
	if tls {
		return "store the token for all nodes with `botnode bot-token set`"
	}
	return "restart the node with the token in BOTNODE_TOKEN or --token-file"
}

func (f *finder) someNodeMayHaveToken(bot string) bool {
	for _, report := range f.Reports {
		if !report.Readiness[bot].NoToken {
			return true
		}
	}
	return false
}

// activeNodeHasCode reports whether the node that runs a bot's worker finds the code in its own folder. If it doesn't,
// the bot needs none there, as when it is an installed package.
func (f *finder) activeNodeHasCode(b *api.Bot) bool {
	if b.Worker == nil {
		return false
	}
	check := f.Reports[b.Worker.Node].Readiness[b.Name].Command
	return check != nil && !check.NoCode
}

// lacksCommand reports whether other nodes were given the command of a bot's worker, and this one wasn't. A node that
// serves a `botnode run` needs no command of its own.
func lacksCommand(w *api.Worker, id string, all map[string]Readiness) bool {
	if w == nil || all[id].Command != nil {
		return false
	}
	servesCopy := slices.ContainsFunc(w.Copies, func(c api.WorkerCopy) bool { return c.Node == id })
	return len(w.Folders) > 0 && !servesCopy
}

// cannotTakeOver reports the nodes on which the worker couldn't start if it had to. It leaves out obstacles that pass
// by themselves, and those that are reported as a problem of their own.
func (f *finder) cannotTakeOver(b *api.Bot) {
	passing := []string{api.WorkerInstalling, api.WorkerLacksWrites, api.WorkerNodeDraining}
	if where, hint := obstacles(b.Worker.Copies, passing...); where != "" {
		f.add("worker_cannot_take_over", hint, "the worker of bot %s can't take over %s", b.Name, where)
	}
}
