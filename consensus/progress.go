package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Progress is what a leader knows of one follower, from the requests of its own term.
type Progress struct {
	// Match is the last entry that the follower has acknowledged, or 0 if it has acknowledged none yet.
	Match uint64
	// Answered is when the follower last answered any request, heartbeats included. It is zero if the follower never
	// did.
	Answered time.Time
	// Installing is true while a snapshot is being sent to the follower.
	Installing bool

	term uint64
	// goal, goalSet and took measure the follower's lag. goal is the commit index at the time goalSet. Once the
	// follower has reached the goal, took is how long it needed, and it gets a new goal.
	goal    uint64
	goalSet time.Time
	took    time.Duration
	// confirmed is the send time of the newest request that confirmed Match. Heartbeats confirm nothing, because a
	// follower answers them even if it can't write.
	confirmed time.Time
	// from is the index before the entries of the last request that the follower answered. It falls while raft looks
	// for the point where the logs agree, and rises while the follower catches up.
	from uint64
	// sending is when the request with entries that is in flight began, or zero.
	sending time.Time
	// wasted is true after a request has outlasted its timeout and then failed, until a request succeeds.
	wasted bool
	// unanswered is when the oldest request began that the follower has yet to answer, or zero. Heartbeats don't count.
	unanswered time.Time
	// slow has the round trips of heartbeats, which show the line. slowAppends has those of entries, which also show
	// the follower's disk.
	slow, slowAppends slowStreak
}

// send records the beginning of a request other than a heartbeat.
func (p *Progress) send() {
	p.sending = time.Now()
	if p.unanswered.IsZero() {
		p.unanswered = p.sending
	}
}

// unansweredFor returns for how long the follower has owed the answer to a request other than a heartbeat.
func (p Progress) unansweredFor() time.Duration {
	if p.unanswered.IsZero() {
		return 0
	}
	return time.Since(p.unanswered)
}

// sent records the end of the request that was in flight.
func (p *Progress) sent(err error, timeout time.Duration) {
	if err == nil {
		p.wasted = false
		p.unanswered = time.Time{}
	} else if !errors.Is(err, errDial) && time.Since(p.sending) > timeout {
		p.wasted = true
	}
	p.sending = time.Time{}
}

// receivesMuch reports whether a snapshot or a large request is on its way to the follower. A request counts as large
// once it has outlasted its timeout, which it can do only while its bytes keep moving. A request that has failed before
// doesn't count, because it may go on failing for ever.
func (p Progress) receivesMuch(timeout time.Duration) bool {
	large := !p.wasted && !p.sending.IsZero() && time.Since(p.sending) > timeout
	receives := p.Installing || large
	return receives && time.Since(p.Answered) < timeout
}

// Lag is how long the follower takes to get an entry that is committed.
func (p Progress) Lag() time.Duration {
	if p.Match >= p.goal {
		return p.took
	}
	return max(p.took, time.Since(p.goalSet))
}

// renewGoal gives the follower a new goal if it has reached the last one.
func (p *Progress) renewGoal(commit uint64) {
	if p.Match < p.goal {
		return
	}
	p.took = 0
	if !p.goalSet.IsZero() {
		p.took = time.Since(p.goalSet)
	}
	p.goal = commit
	p.goalSet = time.Now()
	if p.Match >= commit {
		p.goal = 0
		p.goalSet = time.Time{}
		p.took = 0
	}
}

// Progress returns the progress of each follower by its id. It is nil unless this node leads.
func (r *Raft) Progress() map[string]Progress {
	l := r.Leader()
	if l.ID != r.opts.ID {
		return nil
	}
	out := make(map[string]Progress)
	for _, s := range r.Servers() {
		if s.ID != r.opts.ID {
			out[s.ID] = r.wire.followers.get(raft.ServerID(s.ID), l.Term)
		}
	}
	return out
}

// answers reports whether a follower is in contact with its leader.
func (r *Raft) answers(p Progress) bool { return time.Since(p.Answered) <= r.opts.Timeouts.slowFor() }

// othersAreMajority reports whether this node leads, and the other voters that answer it and are fit form a majority.
func (r *Raft) othersAreMajority(isFit func(Progress) bool) bool {
	all := r.Progress()
	voters := 0
	fit := 0
	for _, s := range r.Servers() {
		if !s.Voter {
			continue
		}
		voters++
		if p := all[s.ID]; r.answers(p) && isFit(p) {
			fit++
		}
	}
	return 2*fit > voters
}

// followers records the Progress of each follower, because raft doesn't expose its own record.
type followers struct {
	commit func() uint64 // returns this node's commit index

	mu   sync.Mutex
	byID map[raft.ServerID]*Progress
}

func newFollowers(commit func() uint64) *followers {
	return &followers{commit: commit, byID: make(map[raft.ServerID]*Progress)}
}

func (f *followers) get(id raft.ServerID, term uint64) Progress {
	f.mu.Lock()
	defer f.mu.Unlock()
	if p := f.byID[id]; p != nil && p.term == term {
		return *p
	}
	return Progress{}
}

// update changes a follower's record, unless the record is of a later term.
func (f *followers) update(id raft.ServerID, term uint64, change func(*Progress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	p := f.byID[id]
	if p == nil || p.term < term {
		p = &Progress{term: term}
		f.byID[id] = p
	}
	if p.term == term {
		change(p)
	}
}

// answered records the response to a request that was sent at the given time.
func (f *followers) answered(id raft.ServerID, req *raft.AppendEntriesRequest, accepted bool, sent time.Time) {
	f.update(id, req.Term, func(p *Progress) {
		defer p.renewGoal(f.commit())
		p.Answered = time.Now()
		if isHeartbeat(req) {
			return
		}
		if len(req.Entries) > 0 {
			p.from = req.PrevLogEntry
		}
		if !accepted {
			p.Match = 0 // the follower may have come back with an empty directory
			return
		}
		p.Match = req.PrevLogEntry + uint64(len(req.Entries))
		p.confirmed = sent
	})
}
