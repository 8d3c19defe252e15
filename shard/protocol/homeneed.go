package protocol

import (
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/envfile"
)

// NeedOfHome says, in words for people, why a worker that is away needs the node with an id. It returns "" if the state
// shows no such need, or if that is none of its home nodes.
func NeedOfHome(b *fsm.Bot, id string) string {
	placement, _ := fsm.ParsePlacement(b.Config.Placement) // a placement that can't be parsed prefers no node
	if len(placement.Prefer) == 0 || placement.Group(id) > 0 {
		return ""
	}
	main, _ := b.Consumer(fsm.WorkerConsumer)
	active, _ := main.Active()
	if port := b.Home.Port; port.Copy == active.ID && port.Node != "" {
		return "it listens on a port"
	}
	if names := localNames(b); len(names) > 0 {
		return "it has localhost or a unix socket in " + strings.Join(names, ", ")
	}
	if files := filesLeftAt(b, id); len(files) > 0 {
		return "it has left " + strings.Join(files, ", ") + " there"
	}
	return ""
}

// localNames returns the names of the worker's variables that point at its own machine.
func localNames(b *fsm.Bot) []string {
	variables := make(map[string]string)
	for _, v := range b.Env.List() {
		variables[v.Name] = v.Value
	}
	var entries envfile.File
	for f := range b.Files.Set.All() {
		if path.Base(f.Path) == fsm.DotEnv { // a member of a workspace may have its own
			own, _ := envfile.Decode(f.Reader()) // a reader of memory can't fail
			entries = append(entries, own...)
		}
	}
	return envfile.LocalNames(entries, variables)
}

// filesLeftAt returns the files that a node has, and that aren't replicated. The worker only reads .env, so it doesn't
// miss that file where it has another.
func filesLeftAt(b *fsm.Bot, id string) []string {
	lacksDotEnv := func(node fsm.NodeRef) bool {
		n, _ := b.WorkerNode(node)
		return !slices.Contains(n.StateFiles, fsm.DotEnv)
	}
	for _, n := range b.WorkerNodes() {
		switch {
		case n.Node.ID != id:
		case slices.ContainsFunc(b.ServingNodes(), lacksDotEnv):
			return n.StateFiles
		default:
			return n.WrittenFiles()
		}
	}
	return nil
}
