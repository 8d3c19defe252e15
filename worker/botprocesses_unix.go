//go:build unix

package worker

import (
	"net/url"
	"slices"
	"strconv"

	"github.com/botnode/botnode/internal/system/proctable"
	"github.com/botnode/botnode/worker/link"
)

// botProcesses tells the bot's own processes from its helper processes, such as ffmpeg. The bot's own are those that
// have opened a connection to the node, and those that have started them, such as npm or a sharding manager.
type botProcesses struct {
	nodePort int
	// known has the start times, by PID, of the last result. Reading the machine's sockets takes milliseconds, which a
	// bot without helper processes is spared.
	known map[int]uint64
}

// newBotProcesses takes the environment of a copy's first process.
func newBotProcesses(variables []string) *botProcesses {
	b := &botProcesses{}
	if node, err := url.Parse((&Environment{Variables: variables}).Lookup(link.EnvURL)); err == nil {
		b.nodePort, _ = strconv.Atoi(node.Port()) // the script of an install has no node
	}
	return b
}

// among returns the bot's own among the processes of a copy. Until one of them has connected, it returns all.
func (b *botProcesses) among(all []proctable.Process) []proctable.Process {
	if len(all) == 1 || b.nodePort == 0 || !slices.ContainsFunc(all, b.isUnknown) {
		return all
	}
	byPID := make(map[int]proctable.Process)
	sockets := make(map[int][]string)
	for _, p := range all {
		byPID[p.PID] = p
		sockets[p.PID] = p.Sockets()
	}
	toNode := proctable.SocketsTo(b.nodePort)
	own := make(map[int]uint64)
	for _, p := range all {
		// A forked process, as in a pool of Python's, has its parent's sockets too.
		hasOpened := func(socket string) bool { return toNode[socket] && !slices.Contains(sockets[p.Parent], socket) }
		if b.isUnknown(p) && !slices.ContainsFunc(sockets[p.PID], hasOpened) {
			continue
		}
		for ; p.PID != 0 && own[p.PID] == 0; p = byPID[p.Parent] {
			own[p.PID] = p.Started
		}
	}
	b.known = own
	if len(own) == 0 {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), b.isUnknown)
}

func (b *botProcesses) isUnknown(p proctable.Process) bool {
	started, isKnown := b.known[p.PID]
	return !isKnown || started != p.Started
}
