package consensus

import (
	"context"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// Server is a member of the group.
type Server struct {
	ID, Addr string
	Voter    bool
}

// Servers returns the newest configuration, which may not be committed yet.
func (r *Raft) Servers() []Server {
	rf := r.live.Load()
	if rf == nil {
		return nil
	}
	return servers(rf.GetConfiguration().Configuration())
}

// OtherVoter reports whether there is a voter that isn't id.
func (r *Raft) OtherVoter(id string) bool {
	return slices.ContainsFunc(r.Servers(), func(s Server) bool { return s.Voter && s.ID != id })
}

// LeadsAlone reports whether this node leads, has applied the entries of earlier terms, and is the only voter. No other
// node can become the leader then, so this needs no round through raft's main loop, which waits for the disk.
func (r *Raft) LeadsAlone() bool {
	term, isEstablished := r.Established()
	return isEstablished && r.lead.leads(term) && !r.OtherVoter(r.opts.ID)
}

// replicating reports whether this node leads in term and id is a member.
func (r *Raft) replicating(term uint64, id raft.ServerID) bool {
	rf := r.live.Load()
	if rf == nil || rf.State() != raft.Leader || rf.CurrentTerm() != term {
		return false
	}
	return slices.ContainsFunc(rf.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
		return s.ID == id
	})
}

// follows reports whether this node is a follower, not a candidate or leader, in term.
func (r *Raft) follows(term uint64) bool {
	rf := r.live.Load()
	return rf != nil && rf.State() == raft.Follower && rf.CurrentTerm() == term
}

// liveCommit returns the commit index, 0 before raft runs.
func (r *Raft) liveCommit() uint64 {
	if rf := r.live.Load(); rf != nil {
		return rf.CommitIndex()
	}
	return 0
}

// AddNonvoter adds a node that receives the log but doesn't vote, or updates its address. Every new node starts as a
// non-voter: as a voter it would count toward the majority before it has any of the log.
func (r *Raft) AddNonvoter(ctx context.Context, id, addr string) error {
	return r.change(ctx, "add non-voter", id, func() raft.IndexFuture {
		return r.raft.AddNonvoter(raft.ServerID(id), raft.ServerAddress(addr), 0, 0)
	})
}

// AddVoter makes a node a voter, or updates a voter's address. The caller must have checked that the node has the log.
//
// Afterwards the caller should wait until every voter has applied the change, because raft's voters reject a candidate
// that they don't know as a voter yet. If the leader died before that, and only the new voter had the entry, no node
// could be elected until the leader is back.
func (r *Raft) AddVoter(ctx context.Context, id, addr string) error {
	return r.change(ctx, "add voter", id, func() raft.IndexFuture {
		return r.raft.AddVoter(raft.ServerID(id), raft.ServerAddress(addr), 0, 0)
	})
}

// Demote takes a node's vote away.
func (r *Raft) Demote(ctx context.Context, id string) error {
	return r.change(ctx, "demote", id, func() raft.IndexFuture {
		return r.raft.DemoteVoter(raft.ServerID(id), 0, 0)
	})
}

// Remove removes a node. A leader that removes itself steps down once that is committed, and stays up.
func (r *Raft) Remove(ctx context.Context, id string) error {
	return r.change(ctx, "remove", id, func() raft.IndexFuture {
		return r.raft.RemoveServer(raft.ServerID(id), 0, 0)
	})
}

// change runs one change of Raft's configuration. Raft runs one change at a time, and none before the leader has
// committed an entry of its term. A request can't be canceled, so it runs on a goroutine of its own, which may outlive
// the call.
func (r *Raft) change(ctx context.Context, what, id string, request func() raft.IndexFuture) error {
	if !r.IsLeader() {
		return fmt.Errorf("%s %s: %w", what, id, ErrNotLeader)
	}
	if err := r.awaitUnlessRestoring(ctx, func() error { return request().Error() }); err != nil {
		return fmt.Errorf("%s %s: %w", what, id, err)
	}
	return nil
}

// awaitUnlessRestoring is await for operations that may end this node's leadership. It rejects them during a restore,
// whose outcome only the leader knows.
func (r *Raft) awaitUnlessRestoring(ctx context.Context, f func() error) error {
	if !r.tenure.TryRLock() {
		return ErrRestoring
	}
	return r.await(ctx, func() error {
		defer r.tenure.RUnlock()
		return f()
	})
}

// await runs f and waits until f returns, ctx ends or the node closes. f may never return once raft stops.
func (r *Raft) await(ctx context.Context, f func() error) error {
	answer := make(chan error, 1)
	go func() { answer <- f() }()
	select {
	case err := <-answer:
		return classify(err)
	case <-ctx.Done():
		return Unknown(context.Cause(ctx))
	case <-r.ctx.Done():
		return Unknown(ErrShutdown)
	}
}
