package status

import (
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestFollow: what the leader's report adds to a node.
func TestFollow(t *testing.T) {
	answered := api.Node{ID: "n", State: "follower", Status: "alive", Alive: true, AppliedIndex: 300}
	late := api.Node{ID: "n", State: "unknown", Status: "suspect", LastContactMS: -1}
	type want struct {
		contact        int64
		behind         uint64
		alive, lagging bool
	}
	for what, tt := range map[string]struct {
		node api.Node
		said *Follower
		want want
	}{
		"under load": {answered, &Follower{ContactMS: 3, Match: 2990, LagMS: 9},
			want{3, 10, true, false}},
		"on a slow link": {answered, &Follower{ContactMS: 80, Match: 300, LagMS: 9000},
			want{80, 2700, true, true}},
		"a few large entries": {answered, &Follower{ContactMS: 80, Match: 2995, LagMS: 9000},
			want{80, 5, true, true}},
		"too slow for its report": {late, &Follower{ContactMS: 700, Match: 300, LagMS: 9000},
			want{700, 2700, true, true}},
		"getting a snapshot": {late, &Follower{ContactMS: 80, Snapshot: true}, want{80, 0, true, true}},
		"silent": {late, &Follower{ContactMS: 5000, Match: 300, LagMS: 5000},
			want{5000, 2700, false, false}},
		"never heard in this term":  {late, &Follower{ContactMS: -1}, want{-1, 0, false, false}},
		"the leader's build is old": {answered, nil, want{0, 2700, true, true}},
	} {
		leader, n := Report{Commit: 3000}, tt.node
		if tt.said != nil {
			leader.Followers = map[string]Follower{"n": *tt.said}
		}
		AddProgress(&n, &leader)
		if got := (want{n.LastContactMS, n.Behind, n.Alive, n.Lagging}); got != tt.want {
			t.Errorf("%s: %+v, want %+v", what, got, tt.want)
		}
	}
}

// TestAVoterWithAnEmptyDirectoryIsMissing: its process answers, but it can't vote.
func TestAVoterWithAnEmptyDirectoryIsMissing(t *testing.T) {
	got := Quorum([]api.Node{
		{ID: "joe", Voter: true, Alive: true, State: "candidate"},
		{ID: "mike", Voter: true, Alive: true, State: "idle"},
		{ID: "robert", Voter: true, State: "unknown"},
	})
	if got != (api.Quorum{Have: 1, Need: 2}) {
		t.Errorf("%+v", got)
	}
}
