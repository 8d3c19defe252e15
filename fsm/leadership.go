package fsm

import "slices"

// In a cluster that runs one worker and no other bot, the shards and Raft's leadership follow that worker to its node.
// The leader decides that. This file has what a later leader has to know of it.

// FollowsWorker reports whether the cluster follows a worker. node is that of its active copy, if it has one now.
func (s *State) FollowsWorker() (node NodeRef, follows bool) {
	if len(s.bots) != 1 || !s.hasRules(RulesHome) {
		return NodeRef{}, false
	}
	b := sortedValues(s.bots)[0]
	main := b.mainConsumer()
	isInUse := main != nil && main.Supervisor != 0 && len(main.Copies) > 0
	if !isInUse || !b.Config.FollowsWorker() || slices.ContainsFunc(b.ofWorker, (*Consumer).IsSupervised) {
		return NodeRef{}, false
	}
	active, _ := main.Active()
	return active.Node, true
}

// FollowsWorker returns the setting follow_worker.
func (c *Config) FollowsWorker() bool { return c.FollowWorker == nil || *c.FollowWorker }

// RecentMoves counts moves to one node that have each been undone soon, so that the next one can wait longer.
type RecentMoves struct {
	To NodeRef
	// At is the time of the last move, in Unix milliseconds.
	At     int64
	InARow uint64
}

func (m *RecentMoves) wire(x codec) {
	x.ref(&m.To)
	x.int(&m.At)
	x.uint(&m.InARow)
}

// Leadership says how the leadership has last been moved.
type Leadership struct {
	// PinnedTerm is the Raft term whose leader an operator has chosen, or 0. That leader doesn't follow the worker.
	PinnedTerm uint64
	// Transfers counts the transfers to the worker's node.
	Transfers RecentMoves
}

func (l *Leadership) wire(x codec) {
	x.uint(&l.PinnedTerm)
	l.Transfers.wire(x)
}

// PinLeader records that an operator has chosen the leader of a term.
//
// Guard: no later term is pinned.
type PinLeader struct{ Term uint64 }

func (c *PinLeader) wire(x codec) { x.uint(&c.Term) }

func (c *PinLeader) apply(s *State) Result {
	s.Leadership.PinnedTerm = max(s.Leadership.PinnedTerm, c.Term)
	return Result{}
}

// AnnounceTransfer records that the leader of a term is about to give the leadership to the worker's node.
//
// Guard: the term isn't pinned.
type AnnounceTransfer struct {
	Term      uint64
	Transfers RecentMoves
}

func (c *AnnounceTransfer) wire(x codec) {
	x.uint(&c.Term)
	c.Transfers.wire(x)
}

func (c *AnnounceTransfer) apply(s *State) Result {
	if c.Term == s.Leadership.PinnedTerm {
		return Result{Code: Old}
	}
	s.Leadership.Transfers = c.Transfers
	return Result{}
}
