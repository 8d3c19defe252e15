package status

import (
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Bot describes a bot and its shards, from the applied state and the reports of the shards' owners.
func Bot(b *fsm.Bot, reports map[string]Report, s *fsm.State) (api.Bot, []api.Shard) {
	bot := api.Bot{
		Name: b.Name, Layout: int(b.Layout), GrowingTo: int(b.Next), ShardsByState: map[string]int{},
		Identify: api.Identify{
			Remaining: b.Budget.Remaining, Limit: b.Budget.Limit, MaxConcurrency: b.Budget.MaxConcurrency,
		},
		Manual: b.Config.Shards == "manual", Placement: b.Config.Placement,
		Gaps: b.GapCount, DeadLetters: b.DeadCount(), LastPos: b.LastPos,
		Guilds: b.Cache().GuildsIn(),
	}
	if self := b.Cache().Self(); self != nil {
		bot.UserID = jsonscan.String(jsonscan.Get(self, "id"))
		bot.UserName = jsonscan.String(jsonscan.Get(self, "username"))
	}
	bot.Refused, _ = b.RefusedLetters()
	bot.DeadLetters -= bot.Refused
	bot.Unacked, bot.UnackedBytes = b.Pending()
	var shards []api.Shard
	var oldest int64
	if b.Next != 0 {
		bot.Grown = b.Grown()
	}
	byOwner := ownersOf(reports, b.Name)
	for _, sh := range b.Shards() {
		if b.Retired(sh.Key) {
			continue // only its last events are being handled
		}
		out := api.Shard{
			Bot: b.Name, ID: int(sh.Key.Index), Total: int(sh.Key.Layout), Owner: sh.Owner.ID, Epoch: sh.Epoch,
			Seq: sh.C, SessionID: sh.SID, Guilds: b.Cache().GuildsSeenBy(int(sh.Key.Index), int(sh.Key.Layout)),
			Unacked: sh.PendingCount(), State: "connecting", Pin: sh.Pin,
			Succeeding: sh.IsRenewing(),
		}
		bot.Fullest = max(bot.Fullest, out.Guilds)
		if sh.SID != "" && sh.Intents != b.Config.Intents {
			bot.OldIntents++
		}
		if e := sh.OldestBut(deferred); e != nil {
			if oldest == 0 || e.At < oldest {
				oldest = e.At
			}
		}
		rep, ok := byOwner.of(sh.Owner.ID, sh.Key)
		switch {
		case sh.Parked:
			out.State = "manual"
		case !s.IsUp(sh.Owner):
			out.State = "unassigned"
		case ok:
			out.State = shardState(rep.Phase, sh.SID)
			out.LatencyMS = rep.LatencyMS
			out.LastTakeover = rep.Takeover
			out.Paused = rep.Full
			out.NextTryMS = rep.NextTryMS
			out.Lacks = rep.Lacks
			if !reports[sh.Owner.ID].Fresh {
				out.State = "stalled" // the owner may keep its connection, but it handles nothing
			}
			if rep.Fatal != "" {
				bot.Fatal = rep.Fatal
				out.State = "refused"
			}
			if b.Successor(sh.Key) != (fsm.ShardKey{}) && rep.Refused != "" {
				bot.RefusedSession = rep.Refused
			}
		}
		bot.ShardsByState[out.State]++
		shards = append(shards, out)
	}
	if oldest > 0 {
		bot.OldestMS = time.Now().UnixMilli() - oldest
	}
	for _, rep := range reports {
		if rep.RESTPerSOf != nil {
			bot.RESTPerS += rep.RESTPerSOf[b.Name]
		} else {
			bot.RESTPerS += rep.RESTPerS
		}
		if why := rep.Refused[b.Name]; why != "" {
			bot.Fatal = why
		}
	}
	return bot, shards
}

// deferred reports whether an entry is probably an interaction whose handler has deferred its answer. Such a handler
// isn't late as long as the interaction's token is valid. The age tells: any other interaction is done or has timed out
// within half a minute.
func deferred(e *fsm.Entry) bool {
	age := time.Now().UnixMilli() - e.At
	return e.Type == discord.EventInteractionCreate && age > 30_000 && age < fsm.InteractionLife
}

// OwnerReport returns what the owner of a shard reports of it.
func OwnerReport(reports map[string]Report, owner, bot string, k fsm.ShardKey) (ShardReport, bool) {
	return ownersOf(reports, bot).of(owner, k)
}

// owners indexes the owners' reports of a bot's shards. A linear search for each shard would hold the
// state's lock too long for a bot with a thousand shards.
type owners map[owned]*ShardReport

type owned struct {
	owner string
	shard fsm.ShardKey
}

func ownersOf(reports map[string]Report, bot string) owners {
	all := make(owners)
	for owner, rep := range reports {
		for i := range rep.Shards {
			if s := &rep.Shards[i]; s.Bot == bot {
				all[owned{owner, fsm.ShardKey{Layout: s.Layout, Index: s.Index}}] = s
			}
		}
	}
	return all
}

func (o owners) of(owner string, k fsm.ShardKey) (ShardReport, bool) {
	if s := o[owned{owner, k}]; s != nil {
		return *s, true
	}
	return ShardReport{}, false
}

// shardState maps an owner's phase to a shard state of the admin API.
func shardState(phase, sid string) string {
	switch phase {
	case "live":
		return "ready"
	case "resuming":
		return "resuming"
	case "identifying":
		return "connecting"
	}
	if sid != "" {
		return "resuming"
	}
	return "connecting"
}
