package consensus

// This file holds the rule of the fast election, without time and network.
//
// A follower that sends itself Raft's TimeoutNow message stands for election at once, and leads within milliseconds. If
// two followers do so together, they split the vote, and take longer than a normal election. A leader or a non-voter
// must not get the message at all. So the voters that have lost the leader tell each other how far their logs go, and
// only the one that is certain to win starts an election.

// report says that a voter lost its leader, and how far the voter's log goes.
type report struct {
	// Leader is the leader that was lost, in Term.
	Leader string
	Term   uint64
	// Voter is the reporting node.
	Voter               string
	LastTerm, LastIndex uint64
}

// above orders reports by the end of the log, as an election does, and breaks ties by id.
func (a report) above(b report) bool {
	switch {
	case a.LastTerm != b.LastTerm:
		return a.LastTerm > b.LastTerm
	case a.LastIndex != b.LastIndex:
		return a.LastIndex > b.LastIndex
	default:
		return a.Voter > b.Voter
	}
}

// view is what one node knows of a leader's death.
type view struct {
	// Self is this node. Leader is the leader that it currently knows, or "", and Term is that leader's term.
	Self, Leader string
	Term         uint64
	// Follower is true if the node is in the follower state, neither candidate nor leader.
	Follower bool
	// Voters are the voters of the newest configuration, each once.
	Voters []string
	// Reports holds the newest report of each voter, the node's own included if it lost the leader.
	Reports map[string]report
	// Down holds the nodes that are known to be dead: no report will come from them.
	Down map[string]bool
	// Fired is the highest term in which this node has stood for election.
	Fired uint64
}

// verdict is the result of decide.
type verdict int

const (
	// abstain: do nothing; more reports may come.
	abstain verdict = iota
	// fire: stand for election now.
	fire
	// hold: this node would win, but a voter that may be alive has not reported yet. Stand after a grace period.
	hold
)

// decide says whether the node of v should stand for election.
func decide(v view) verdict {
	if v.Leader == "" || v.Leader == v.Self || !v.Follower || v.Term <= v.Fired {
		return abstain
	}
	own, lost := v.lost(v.Self)
	if !lost {
		return abstain
	}
	count := 0
	isVoter := false
	complete := true
	for _, id := range v.Voters {
		isVoter = isVoter || id == v.Self
		r, ok := v.lost(id)
		switch {
		case ok && r.above(own):
			return abstain
		case ok:
			count++
		case id != v.Leader && !v.Down[id]:
			complete = false
		}
	}
	switch {
	case !isVoter || count < len(v.Voters)/2+1:
		return abstain
	case complete:
		return fire
	default:
		return hold
	}
}

// lost returns a voter's report if it is about the view's leader and term.
func (v view) lost(id string) (report, bool) {
	r, ok := v.Reports[id]
	return r, ok && id != v.Leader && r.Leader == v.Leader && r.Term == v.Term
}
