package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin"
)

// This file compares the bots of the cluster with those in the nodes' settings.

// bySettings returns the nodes that report a bot in their settings, and those that report only others.
// An older node is in neither list.
func (f *finder) bySettings(bot string) (with, without []string) {
	for _, id := range slices.Sorted(maps.Keys(f.Reports)) {
		switch bots := f.Reports[id].Bots; {
		case slices.Contains(bots, bot):
			with = append(with, id)
		case len(bots) > 0:
			without = append(without, id)
		}
	}
	return with, without
}

// notRun finds a bot that is missing in the settings of the nodes that should run it.
func (f *finder) notRun(b *admin.Bot) bool {
	_, without := f.bySettings(b.Name)
	if len(without) == 0 {
		return false
	}
	remove := "`botnode bot remove " + b.Name + "` deletes it with all its data"
	if len(without) == len(f.Reports) {
		f.add("bot_not_run", "put it back into `bots:` of every node, or "+remove,
			"no node runs bot %s: none that answers has it in its settings", b.Name)
		return true
	}
	// The leader asks Discord for the number of shards, and their owners connect them.
	stuck := b.Layout == 0 && !b.Manual && f.Status.Leader != nil && slices.Contains(without, f.Status.Leader.ID)
	for _, sh := range f.Status.Shards {
		stuck = stuck || sh.Bot == b.Name && slices.Contains(without, sh.Owner)
	}
	if stuck {
		f.add("bot_not_run", "give all nodes the same `bots:`, or "+remove,
			"shards of bot %s wait for nodes that don't have it in their settings: %s", b.Name,
			strings.Join(without, ", "))
	}
	return stuck
}

// removedBots finds the removed bots that nodes still have in their settings.
func (f *finder) removedBots() {
	for _, bot := range f.RemovedBots {
		if with, _ := f.bySettings(bot); len(with) > 0 {
			f.add("bot_removed", RemovedHint(bot),
				"bot %s was removed and doesn't run, though it is in the settings of %s", bot, strings.Join(with, ", "))
		}
	}
}

// RemovedHint says what to do about a removed bot that is in a node's settings.
func RemovedHint(bot string) string {
	return "take it out of `bots:` and restart the node, or `botnode bot add " + bot + "` starts it anew"
}
