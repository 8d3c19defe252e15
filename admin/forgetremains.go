package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

// pendingOf counts, by bot, the events of a user or guild that handlers haven't finished yet. They are counted before
// the erasure begins. An event that is finished during the erasure is gone from the state afterwards, but may still be
// in the nodes' new snapshots and in their records for `botnode why`.
func (q *request) pendingOf(subject fsm.Subject) map[string]int {
	pending := make(map[string]int)
	for _, bot := range q.botNames() {
		var held *fsm.Holdings
		if _, err := q.state.Bot(bot, func(b *fsm.Bot) { held = b.Holdings() }); err == nil {
			pending[bot] = held.PendingOf(subject)
		}
	}
	return pending
}

// membersOf counts a user's cached members in all bots.
func (q *request) membersOf(user discord.Snowflake) (n int) {
	q.state.View(func(s *fsm.State) {
		for _, bot := range s.BotNames() {
			n += len(slices.Collect(s.Bot(bot).Cache().UserGuilds(user)))
		}
	})
	return n
}

// stoodDown lists the folders in which nodes keep the state of clusters that have stood down (see api.StoodDown).
func stoodDown(nodes []api.Node) (out []api.Remainder) {
	for _, node := range nodes {
		if node.StoodDown == nil {
			continue
		}
		for _, folder := range node.StoodDown.Folders {
			what := "the store, timers and files"
			if folder.Events {
				what = "all data, events included,"
			}
			out = append(out, api.Remainder{Kind: "stood_down", Message: fmt.Sprintf(
				"%s in %s in the data directory of node %s: delete that folder", what, folder.Name, node.ID)})
		}
	}
	return out
}

// remains lists the data about a user or guild that an erasure has left. pending is the result of pendingOf from before
// the erasure, and down names the nodes that are down.
func (q *request) remains(subject fsm.Subject, pending map[string]int, down []string) (out []api.Remainder) {
	for _, bot := range q.botNames() {
		out = append(out, q.remainsIn(bot, subject, pending[bot])...)
	}
	if len(down) > 0 {
		out = append(out, api.Remainder{Kind: "nodes", Count: len(down), Message: "data on the nodes that are down " +
			"(" + strings.Join(down, ", ") + "): each node erases it when it is back"})
	}
	return append(out,
		api.Remainder{Kind: "quotes", Message: "text that the bot or other users have copied into their own messages"},
		api.Remainder{Kind: "backups", Message: "existing backups: " +
			"delete them, or run `botnode forget` again after a restore"},
		api.Remainder{Kind: "logs", Message: "exported logs and traces, and data that your own code keeps"},
	)
}

// remainsIn lists what one bot still has of a subject.
func (q *request) remainsIn(bot string, subject fsm.Subject, pending int) (out []api.Remainder) {
	var held *fsm.Holdings
	var guilds, keys, files int
	var present bool
	until := "kept until the user leaves"
	_, err := q.state.Bot(bot, func(b *fsm.Bot) {
		held = b.Holdings()
		keys = b.KeyCount() + b.TimerCount()
		files = b.Files.Set.Files()
		for guild := range b.Cache().UserGuilds(subject.User) {
			guilds++
			// The bot won't hear when the user leaves this guild. The member is still cached because the user has
			// acted since the erasure.
			if !b.HearsOfMembers(guild) {
				until = "kept until `botnode forget` is run again"
			}
		}
		_, present = b.Cache().Home(subject.Guild)
	})
	if err != nil {
		return nil // the bot was removed meanwhile
	}
	add := func(kind string, count int, format string, args ...any) {
		if count > 0 {
			out = append(out, api.Remainder{Kind: kind, Bot: bot, Count: count, Message: fmt.Sprintf(format, args...)})
		}
	}
	events := max(held.EventsOf(subject), pending)
	add("pending_events", events,
		"%s that handlers hadn't finished, or that arrived during the erasure: "+
			"run `botnode forget` again once handlers and workers are done",
		plural.Of(events, "event"))
	add("members", guilds, "the user's cached member data in %s, %s", plural.Of(guilds, "guild"), until)
	if present {
		add("guild", 1, "the cached guild with its channels and members, until the bot leaves it")
	}
	add("store", keys, "the bot's own store and timers (%s), "+
		"which `botnode forget` doesn't search", plural.Of(keys, "key"))
	add("files", files, "the bot's own files (%s), which `botnode forget` doesn't search", plural.Of(files, "file"))
	return out
}
