package status

import (
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// DiscordFacts is what the replicated state says of the things that Discord refuses to single nodes.
type DiscordFacts struct {
	lacking   []string          // the nodes that are up and lack Discord
	refusedAt map[string]string // by bot, fsm.RefusedMoves.At
}

// DiscordFactsOf reads the DiscordFacts of a state.
func DiscordFactsOf(s *fsm.State) DiscordFacts {
	facts := DiscordFacts{refusedAt: make(map[string]string)}
	for _, id := range s.Nodes() {
		if n, _ := s.Node(id); n.Up && n.LacksDiscord {
			facts.lacking = append(facts.lacking, id)
		}
	}
	for _, name := range s.BotNames() {
		facts.refusedAt[name] = s.Bot(name).RefusedMoves.At
	}
	return facts
}

// refusedByDiscord explains why a bot isn't where its placement wants it. A node that still fails is also a problem:
// see unreadyNodes.
func (f *finder) refusedByDiscord(b *api.Bot) {
	for _, id := range f.Discord.lacking {
		f.note("node_lacks_discord",
			"the node is used again when Discord has answered it for 30 s, or up to 32 min after repeated losses",
			"node %s has lost Discord while another node had it: bot %s %s", id, b.Name, effectOfLack(b.Worker, id))
	}
	if node := f.Discord.refusedAt[b.Name]; node != "" {
		f.note("move_refused", "to try again, run `botnode shard move N --to "+node+"`; a success ends this",
			"Discord has refused to resume a session of bot %s on %s, so its shards move only if they must",
			b.Name, node)
	}
}

// effectOfLack says what a bot does about a node that lacks Discord. w may be nil.
func effectOfLack(w *api.Worker, id string) string {
	if w != nil && w.Node == id {
		for _, folder := range w.Folders {
			written := (&fsm.Folder{StateFiles: folder.StateFiles}).WrittenFiles()
			if folder.Node == id && len(written) > 0 {
				return "isn't moved, because it would leave behind " + strings.Join(written, ", ")
			}
		}
	}
	return "runs there only if no other node can run it"
}
