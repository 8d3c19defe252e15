package protocol

import "github.com/botnode/botnode/fsm"

// ResumeRefused records a new owner's report that Discord keeps closing its RESUMEs.
func (l *Leader) ResumeRefused(bot string, k fsm.ShardKey, epoch uint64) {
	id := shardID{bot, k}
	l.refusedIn[id] = max(l.refusedIn[id], epoch)
}

// undoRefusedMove gives a shard back to the node on which its session has worked, if the move was planned and that node
// may keep it. Otherwise the new owner soon begins a new session.
func (l *Leader) undoRefusedMove(now Time, s *fsm.State, b *fsm.Bot, sh fsm.Shard, live map[string]liveNode) {
	if !sh.AwaitsResume() || l.refusedIn[shardID{b.Name, sh.Key}] != sh.Epoch {
		return
	}
	wasPlanned := sh.Why == fsm.WhyHandoff || sh.Why == fsm.WhyTakeover
	if old := live[sh.WorkedAt]; wasPlanned && old.mayKeepSession(b) {
		l.propose(now, s, proposalKey("undo", b, sh), &fsm.ReturnShard{
			Bot: b.Name, Shard: sh.Key, Epoch: sh.Epoch, To: old.ref,
		})
	}
}

// mayKeepSession reports whether a node can go on reading a shard. A worker's requests don't pass through that node.
func (n liveNode) mayKeepSession(b *fsm.Bot) bool {
	return n.target || (n.lacksOnlyAPI && len(b.WorkerNodes()) > 0)
}
