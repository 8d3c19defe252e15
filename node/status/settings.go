package status

import (
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
)

// This file compares the bots of the cluster with those in the nodes' settings.

// bySettings returns the nodes that have a bot in their settings, and the nodes that have only other bots. A node that
// reports no bots is in neither list.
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

// notRun reports a bot that is missing in the settings of the nodes that should run it, and returns whether it has.
func (f *finder) notRun(b *api.Bot) bool {
	_, without := f.bySettings(b.Name)
	if len(without) == 0 {
		return false
	}
	remove := "run `botnode bot remove " + b.Name + "` to delete the bot with all its data"
	if len(without) == len(f.Reports) {
		f.add("bot_not_run", "add the bot back to `bots:` in the configuration file on every node, or "+remove,
			"no node runs bot %s: the bot is missing from `bots:` in the configuration file on every reachable node",
			b.Name)
		return true
	}
	// Two kinds of node need the bot in their settings: the leader, which asks Discord for the number of shards, and
	// the owners, which connect them.
	stuck := b.Layout == 0 && !b.Manual && f.Status.Leader != nil && slices.Contains(without, f.Status.Leader.ID)
	for _, sh := range f.Status.Shards {
		if sh.Bot == b.Name && slices.Contains(without, sh.Owner) {
			stuck = true
		}
	}
	if stuck {
		f.add("bot_not_run", "give all nodes the same `bots:` setting, or "+remove,
			"bot %s can't start some shards: "+
				"the bot is missing from `bots:` in the configuration file on these nodes: %s",
			b.Name, strings.Join(without, ", "))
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
	return "remove the bot from `bots:` in the configuration file and restart the node, " +
		"or run `botnode bot add " + bot + "` to recreate it"
}
