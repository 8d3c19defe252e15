package protocol

import "github.com/botnode/botnode/fsm"

// quietFor is how long an owner may keep asking for freshness without becoming fresh, as a multiple of Timing.Fresh.
const quietFor = 3

// Refuses reports whether a request for freshness is to go unanswered. stuck says that its sender owns a shard and
// isn't fresh.
//
// On a bad connection an owner's requests may arrive while the answers come too late. Such an owner does nothing,
// because it isn't fresh. Yet it keeps its shards, because the leader keeps hearing from it. So the leader stops
// answering it, and then gives its shards away as those of a silent node. The leader answers again when the shards have
// moved. It also does so when they have had enough time to move, since there may be no other node to take them.
func (l *Leader) Refuses(now Time, ref fsm.NodeRef, stuck bool) bool {
	if !stuck || ref == l.Self {
		delete(l.quietSince, ref)
		return false
	}
	patience := quietFor * l.Timing.Fresh
	since, known := l.quietSince[ref]
	if !known || now-since > patience+2*l.Timing.Unheard() {
		l.quietSince[ref] = now
		return false
	}
	return now-since > patience
}

// OwnsAShard reports whether a process owns a shard of any bot.
func OwnsAShard(s *fsm.State, ref fsm.NodeRef) bool {
	for _, name := range s.BotNames() {
		for sh := range s.Bot(name).EachShard() {
			if sh.Owner == ref {
				return true
			}
		}
	}
	return false
}
