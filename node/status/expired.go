package status

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/plural"
)

// The commands of an outage expire all at once at its end, and nothing is wrong any more. A node that is behind lets
// commands expire again and again. So expiries are a problem only if they have come in leastExpirySeconds different
// seconds of the last minute, over at least leastExpirySpan seconds, and the last within expiryLasts seconds.
const (
	leastExpirySeconds = 3
	leastExpirySpan    = 5
	expiryLasts        = 10
)

// slowCommitMS is the time of a commit from which the commits are blamed for expired commands.
const slowCommitMS = 500

// appendsOfCommit is for how many writes to a log a commit may have to wait under load.
const appendsOfCommit = 4

func (r *Recorder) countExpired(bot string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bot(bot).expired.add(time.Now().Unix(), 1)
}

// Expired returns Report.Expired.
func (r *Recorder) Expired() map[string]int {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts := make(map[string]int)
	for name, b := range r.bots {
		if n := lastingExpiries(b.expired.list(time.Now().Unix())); n > 0 {
			counts[name] = n
		}
	}
	return counts
}

// lastingExpiries returns the sum of a minute's expiries if they are a problem, and otherwise 0.
func lastingExpiries(bySecond []uint32) (sum int) {
	var seconds []int
	for second, n := range bySecond {
		if n > 0 {
			seconds = append(seconds, second)
			sum += int(n)
		}
	}
	if len(seconds) < leastExpirySeconds {
		return 0
	}
	last := seconds[len(seconds)-1]
	if last-seconds[0] < leastExpirySpan || last < len(bySecond)-expiryLasts {
		return 0
	}
	return sum
}

// expiredCommands reports the nodes at which a bot's commands keep expiring.
func (f *finder) expiredCommands(b *api.Bot) {
	for _, id := range slices.Sorted(maps.Keys(f.Reports)) {
		if n := f.Reports[id].Expired[b.Name]; n > 0 {
			cause, hint := f.slowPart(id, b)
			f.add("commands_expire", hint, "node %s is behind, and %s of bot %s expired there in the last minute: %s",
				id, plural.Of(n, "command"), b.Name, cause)
		}
	}
}

// slowPart says what keeps a node from answering a bot's commands in time, and what helps.
func (f *finder) slowPart(id string, b *api.Bot) (cause, hint string) {
	commitMS := f.Reports[id].CommitMS
	if commitMS < slowCommitMS && b.Worker != nil {
		return "commits are quick, so the worker is too slow",
			"look for listeners that block the bot's process, and check its machine's CPU; `botnode why` has the waits"
	}
	if commitMS < slowCommitMS {
		return "commits are quick, so the handlers are too slow",
			"check the machine's CPU, and the commands that have an order; `botnode why` has the waits"
	}
	commit := fmt.Sprintf("a commit takes %v", time.Duration(commitMS)*time.Millisecond)
	slowest := id
	for _, other := range slices.Sorted(maps.Keys(f.Reports)) {
		if f.Reports[other].WriteMS > f.Reports[slowest].WriteMS {
			slowest = other
		}
	}
	if writeMS := f.Reports[slowest].WriteMS; 2*appendsOfCommit*writeMS >= commitMS {
		write := time.Duration(writeMS) * time.Millisecond
		return fmt.Sprintf("%s, and a write to the disk of node %s %v", commit, slowest, write),
			"look for what else uses the nodes' --data-dir disks, or give them faster ones"
	}
	return commit + ", although the disks are quick",
		"check the network between the nodes, whose round trip should be under 120 ms, and the nodes' CPU"
}
