//go:build unix

package chaos

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/admin/api"
)

const (
	digestEvery = 20 * time.Millisecond
	statusEvery = 100 * time.Millisecond
	// uncommittedLimit is how long a node that has a leader may keep a restored state that the others went on without.
	uncommittedLimit = 2 * time.Second
)

// seen collects what the nodes report during the whole run: digests by index, and shard owners by epoch. No report may
// contradict another.
type seen struct {
	r *run

	mu      sync.Mutex // guards what follows
	digests map[uint64]told
	owners  map[shardEpoch]told
	leaders map[string]string  // the leader, by the node that reports it
	shards  map[int]shardEpoch // the newest epoch of each shard that was reported
	seqs    map[string]int64   // the committed sequence number, by session
	views   map[string]view    // by the node that has it
	// compared counts the indexes at which several nodes reported a digest.
	compared int
	answers  int
}

// told is the first report of a digest or an owner: which node made it, what it says, and whether another node has
// agreed.
type told struct {
	by, what string
	agreed   bool
}

// shardEpoch is a shard in an epoch. A restore takes the epochs back, and begins a generation.
type shardEpoch struct {
	shard             int
	generation, epoch uint64
}

func newSeen(r *run) *seen {
	return &seen{
		r: r, digests: map[uint64]told{}, owners: map[shardEpoch]told{}, leaders: map[string]string{},
		shards: map[int]shardEpoch{}, seqs: map[string]int64{}, views: map[string]view{},
	}
}

// watchers returns the functions that keep asking the nodes for their reports.
func (s *seen) watchers() (out []func(context.Context)) {
	for _, n := range s.r.cluster.nodes {
		out = append(out,
			func(ctx context.Context) {
				s.every(ctx, s.r.o.every(digestEvery), func(ctx context.Context) { s.askDigest(ctx, n) })
			},
			func(ctx context.Context) {
				s.every(ctx, min(s.r.o.every(statusEvery), second/2), func(ctx context.Context) { s.askStatus(ctx, n) })
			})
	}
	return out
}

// every calls f once per period until ctx ends. f may get no answer: a node that is down gives none, and a paused node
// gives none in time.
func (s *seen) every(ctx context.Context, period time.Duration, f func(context.Context)) {
	for sleep(ctx.Done(), period) {
		if s.r.isIdle() {
			continue
		}
		once, cancel := context.WithTimeout(ctx, time.Second)
		f(once)
		cancel()
	}
}

func (s *seen) askDigest(ctx context.Context, n *node) {
	if d, err := n.client.Digest(ctx); err == nil {
		if err := s.digest(n.ID, d); err != nil {
			s.r.violate("%v", err)
		}
	}
}

func (s *seen) askStatus(ctx context.Context, n *node) {
	st, err := n.client.Status(ctx, true)
	s.mu.Lock()
	if err != nil || st.Leader == nil {
		delete(s.leaders, n.ID)
	} else {
		s.leaders[n.ID] = st.Leader.ID
	}
	s.mu.Unlock()
	if err := s.members(n.ID, st); err != nil {
		s.r.violate("%v", err)
	}
	if err != nil || len(st.Bots) == 0 {
		n.sound = time.Now()
		return
	}
	generation := st.Bots[0].LastPos >> 32 // each restore skips so many positions
	if st.Leader == nil || int64(generation) <= s.r.generation.Load() {
		n.sound = time.Now()
	} else if time.Since(n.sound) > uncommittedLimit {
		s.r.violate("%s follows %s, but keeps the state of a restore that has not happened", n.ID, st.Leader.ID)
		s.r.cluster.stop() // its leader retries without a pause, so the rest of the run would take an hour of CPU
	}
	for _, sh := range st.Shards {
		if err := s.owned(n.ID, generation, sh); err != nil {
			s.r.violate("%v", err)
		}
	}
}

// digest compares a node's digest with the digests that other nodes reported for the same index.
func (s *seen) digest(by string, d api.Digest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers++
	first, known := s.digests[d.AppliedIndex]
	switch {
	case !known:
		s.digests[d.AppliedIndex] = told{by: by, what: d.Digest}
	case first.what != d.Digest:
		return fmt.Errorf("digests differ at index %d: %s has %s, %s has %s",
			d.AppliedIndex, first.by, first.what, by, d.Digest)
	case first.by != by && !first.agreed:
		first.agreed = true
		s.digests[d.AppliedIndex] = first
		s.compared++
	}
	return nil
}

// view is a list of members that a node has reported without a change in one term, while its applied index went from
// the index from to the index to. The first such report doesn't count, since members change before their entry is
// applied. So from is 0 until a report with a later index.
type view struct {
	members        string
	term, from, to uint64
}

// members compares a leader's members with those that its followers had at the same indexes. No digest covers them.
func (s *seen) members(by string, st api.Status) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if st.Leader == nil {
		delete(s.views, by)
		return nil
	}
	votes := map[string]bool{}
	for _, n := range st.Nodes {
		votes[n.ID] = n.Voter
	}
	v := view{members: fmt.Sprint(votes), term: st.Term, to: st.AppliedIndex}
	if old := s.views[by]; old.members == v.members && old.term == v.term && old.to < v.to {
		v.from = cmp.Or(old.from, v.to)
	}
	s.views[by] = v
	if st.Leader.ID != by {
		return nil
	}
	for id, o := range s.views {
		meanwhile := o.term == v.term && min(o.from, v.from) > 0 && max(o.from, v.from) < o.to && o.to <= v.to
		if meanwhile && o.members != v.members {
			return fmt.Errorf("members differ at index %d: %s has %s, %s has %s", o.to, by, v.members, id, o.members)
		}
	}
	return nil
}

// owned compares the owner that a node reports for a shard with the other nodes' reports for the same epoch. A shard
// whose owner is down is reported without an owner, which is no contradiction.
func (s *seen) owned(by string, generation uint64, sh api.Shard) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seqs[sh.SessionID] = max(s.seqs[sh.SessionID], sh.Seq)
	if sh.Owner == "" {
		return nil
	}
	at := shardEpoch{sh.ID, generation, sh.Epoch}
	first, known := s.owners[at]
	if !known {
		s.owners[at] = told{by: by, what: sh.Owner}
	} else if first.what != sh.Owner {
		return fmt.Errorf("shard %d has two owners in epoch %d: %s by the word of %s, %s by that of %s",
			sh.ID, sh.Epoch, first.what, first.by, sh.Owner, by)
	}
	if old := s.shards[sh.ID]; cmp.Or(cmp.Compare(generation, old.generation), cmp.Compare(sh.Epoch, old.epoch)) >= 0 {
		s.shards[sh.ID] = at
	}
	return nil
}

// committed is the newest sequence of a session that a node has said to be committed.
func (s *seen) committed(session string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seqs[session]
}

// leader is the node that most nodes take for the leader, "" for none.
func (s *seen) leader() (most string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	votes := map[string]int{}
	for _, id := range s.leaders {
		votes[id]++
	}
	for id, n := range votes {
		m := votes[most]
		winsTie := n == m && id < most
		if n > m || winsTie {
			most = id
		}
	}
	return most
}

// owner is a shard's owner in the newest epoch that was heard of.
func (s *seen) owner(shard int) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.owners[s.shards[shard]].what
}
