package protocol

import "github.com/botnode/botnode/fsm"

// quietFor is how long an owner may keep asking for freshness without becoming fresh, as a multiple of Timing.Fresh.
const quietFor = 3

// quietTime is the time for which a node has asked for freshness without becoming fresh.
type quietTime struct {
	since Time
	// roundSince is when the leader last began to answer it.
	roundSince Time
}

// Asks records whether a node was fresh when it sent a request for freshness.
func (l *Leader) Asks(ref fsm.NodeRef, isFresh bool) {
	if isFresh {
		delete(l.notFresh, ref)
	} else {
		l.notFresh[ref] = true
	}
}

// Refuses reports whether a request for freshness is to go unanswered. stuck says that its sender has work, and isn't
// fresh.
//
// On a bad connection a node's requests may arrive while the answers come too late. Such a node does nothing, because
// it isn't fresh. Yet it keeps its shards and its worker, because the leader keeps hearing from it. So the leader stops
// answering it, and then gives its work away as that of a silent node. The leader answers again when the work has
// moved. It also does so when it has had enough time to move, since there may be no other node to take it.
func (l *Leader) Refuses(now Time, ref fsm.NodeRef, stuck bool) bool {
	if !stuck || ref == l.Self {
		delete(l.quiet, ref)
		return false
	}
	patience := quietFor * l.Timing.Fresh
	quiet, known := l.quiet[ref]
	if !known {
		quiet = quietTime{since: now, roundSince: now}
	}
	if now-quiet.roundSince > patience+2*l.Timing.Unheard() {
		quiet.roundSince = now
	}
	l.quiet[ref] = quiet
	return now-quiet.roundSince > patience
}

// wasRefusedBefore reports whether a node has kept its work through a whole time of refusals, and still isn't fresh.
func (l *Leader) wasRefusedBefore(ref fsm.NodeRef) bool {
	quiet := l.quiet[ref]
	return quiet.roundSince != quiet.since
}

// HasWork reports whether a process owns a shard of any bot, or runs a worker.
func HasWork(s *fsm.State, ref fsm.NodeRef) bool {
	runsThere := func(cp *fsm.Copy) bool { return cp.Node == ref && cp.State > fsm.CopyOffered }
	for _, name := range s.BotNames() {
		b := s.Bot(name)
		if b.AnyWorkerCopy(runsThere) {
			return true
		}
		for sh := range b.EachShard() {
			if sh.Owner == ref {
				return true
			}
		}
	}
	return false
}
