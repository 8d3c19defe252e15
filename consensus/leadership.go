package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// Leader is the leader as this node knows it.
type Leader struct {
	ID, Addr string
	// Term is this node's term. If Known, it is the term of that leader.
	Term  uint64
	Known bool
}

// LeadershipChange says who leads at one moment.
type LeadershipChange struct {
	Leader Leader
	// IsLeader is true if the leader is this node.
	IsLeader bool
	// Established is true if this node leads and its barrier (see Raft.Barrier) has succeeded in this term. Before
	// that, the node's state may lack committed entries, so it must not act as the leader.
	Established bool
}

// Leader returns the leader that this node knows. The result doesn't come from the node's own raft state: a node in the
// leader state may have been replaced.
func (r *Raft) Leader() Leader {
	for {
		addr, id := r.raft.LeaderWithID()
		term := r.raft.CurrentTerm()
		addr2, id2 := r.raft.LeaderWithID()
		// Raft forgets the leader before it raises the term. So if the leader was the same before and after, it belongs
		// to the term.
		if addr == addr2 && id == id2 {
			return Leader{ID: string(id), Addr: r.addrOf(string(id), string(addr)), Term: term, Known: id != ""}
		}
	}
}

// addrOf returns a node's address according to package membership, or else the address in known.
func (r *Raft) addrOf(id, known string) string {
	if r.opts.Resolve == nil || id == "" || id == r.opts.ID {
		return known
	}
	if addr, ok := r.opts.Resolve(id); ok && addr != "" {
		return addr
	}
	return known
}

// IsLeader reports whether this node believes that it leads. Verify asks the others.
func (r *Raft) IsLeader() bool { return r.Leader().ID == r.opts.ID }

// Established returns the term in which this node leads, once its barrier has succeeded.
func (r *Raft) Established() (term uint64, ok bool) {
	now := r.lead.now()
	return now.Leader.Term, now.Established
}

// Leadership returns a channel of leadership changes, beginning with the current state. A slow reader misses
// intermediate states, never the newest. Each call returns a new channel; Close closes it.
func (r *Raft) Leadership() <-chan LeadershipChange { return r.lead.subscribe() }

// leadership watches who leads, runs the barrier when this node begins to lead, and tells subscribers of each change.
type leadership struct {
	r *Raft
	// nudge holds one token if something may have changed.
	nudge chan struct{}

	mu   sync.Mutex
	last LeadershipChange
	// established is the term whose barrier succeeded, 0 for none.
	established uint64
	// voters are the voters with which the established term began.
	voters []Server
	subs   []chan LeadershipChange
	closed bool

	// trying is the term whose barrier was started; only run reads and writes it.
	trying uint64
}

func newLeadership(r *Raft) *leadership {
	return &leadership{r: r, nudge: make(chan struct{}, 1)}
}

// start registers an observer that never blocks raft and never misses a change. The observer's filter only wakes run,
// which then reads the current state.
func (l *leadership) start() {
	observer := raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			l.poke()
		}
		return false
	})
	l.r.raft.RegisterObserver(observer)
	l.r.wg.Go(l.run)
	l.poke()
}

func (l *leadership) poke() {
	select {
	case l.nudge <- struct{}{}:
	default:
	}
}

func (l *leadership) run() {
	for {
		select {
		case <-l.nudge:
			l.refresh()
		case <-l.r.ctx.Done():
			l.close()
			return
		}
	}
}

// refresh reads who leads now, and publishes it if that is new.
func (l *leadership) refresh() {
	now := LeadershipChange{Leader: l.r.Leader()}
	now.IsLeader = now.Leader.ID == l.r.opts.ID
	l.mu.Lock()
	now.Established = now.IsLeader && l.established == now.Leader.Term
	changed := now != l.last
	l.last = now
	if changed {
		for _, sub := range l.subs {
			replace(sub, now)
		}
	}
	l.mu.Unlock()
	if now.IsLeader && l.trying != now.Leader.Term {
		l.trying = now.Leader.Term
		l.r.wg.Go(func() { l.establish(now.Leader.Term) })
	}
	if changed {
		l.r.elector.poke()
		l.r.fitElectionTimeout(0)
	}
}

// replace puts the newest state into a channel of capacity one, in place of any unread state. The caller holds
// leadership.mu, so there is only one sender.
func replace(sub chan LeadershipChange, now LeadershipChange) {
	select {
	case <-sub:
	default:
	}
	sub <- now
}

// establish runs when this node begins to lead, and waits until all earlier entries are applied here. If the entries
// are committed, and only this node is slow to apply them, it offers the leadership to the others. If no majority has
// the entries yet, it goes on waiting, because no other leader could do better.
func (l *leadership) establish(term uint64) {
	first := l.r.LastIndex() + 1 // the first barrier gets this index or a later one
	voters := slices.DeleteFunc(slices.Clone(l.r.Servers()), func(s Server) bool { return !s.Voter })
	for l.leads(term) {
		committed := l.r.CommitIndex() >= first
		err := l.barrier()
		if err == nil {
			l.mu.Lock()
			if term > l.established {
				l.established = term
				l.voters = voters
			}
			l.mu.Unlock()
			l.poke()
			return
		}
		if !l.leads(term) {
			return
		}
		if errors.Is(err, context.DeadlineExceeded) && !l.r.OtherVoter(l.r.opts.ID) {
			continue // still applying the log, and no other voter could take over
		}
		l.r.log.Warn("new leader failed to commit its first Raft log entry", zap.Uint64("term", term), zap.Error(err),
			zap.Bool("committed", committed), zap.String("code", "leader_not_established"))
		if committed {
			if err := l.r.TransferLeadership(l.r.ctx, ""); err != nil {
				l.r.log.Warn("leadership transfer failed", zap.Uint64("term", term), zap.Error(err))
			}
		}
		select {
		case <-time.After(l.r.opts.Timeouts.Heartbeat): // the barrier and the transfer may both have failed immediately
		case <-l.r.ctx.Done():
		}
	}
}

// electorate returns the voters with which a term began. It returns nil unless the term is the last one that this node
// has established.
func (l *leadership) electorate(term uint64) []Server {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.established != term {
		return nil
	}
	return l.voters
}

// leads reports whether this node runs and leads in a term.
func (l *leadership) leads(term uint64) bool {
	now := l.r.Leader()
	return now.ID == l.r.opts.ID && now.Term == term && l.r.ctx.Err() == nil
}

func (l *leadership) barrier() error {
	ctx, cancel := context.WithTimeout(l.r.ctx, l.r.opts.EstablishTimeout)
	defer cancel()
	return l.r.Barrier(ctx)
}

// now returns who leads at this moment.
func (l *leadership) now() LeadershipChange {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.last
	if live := l.r.Leader(); live.ID != now.Leader.ID || live.Term != now.Leader.Term {
		return LeadershipChange{Leader: live, IsLeader: live.ID == l.r.opts.ID} // run hasn't seen it yet
	}
	return now
}

func (l *leadership) subscribe() <-chan LeadershipChange {
	sub := make(chan LeadershipChange, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		close(sub)
		return sub
	}
	l.subs = append(l.subs, sub)
	sub <- l.last
	return sub
}

func (l *leadership) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, sub := range l.subs {
		close(sub)
	}
	l.subs = nil
}
