package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestLag: a follower that is steadily behind has a lag also at the moments when it reaches an old commit index.
func TestLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var commit uint64
		f := newFollowers(func() uint64 { return commit })
		for i, step := range []struct {
			after         time.Duration
			commit, match uint64
			want          time.Duration
		}{
			{0, 10, 10, 0},
			{time.Minute, 10, 10, 0}, // nothing to get
			{time.Minute, 100, 10, 0},
			{3 * time.Second, 200, 50, 3 * time.Second},
			{3 * time.Second, 300, 100, 6 * time.Second},
			{time.Second, 300, 150, 6 * time.Second},
			{time.Second, 400, 300, 2 * time.Second},
			{time.Second, 400, 400, 0},
		} {
			<-time.After(step.after)
			commit = step.commit
			f.answered("n", &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: step.match}, true, time.Now())
			if got := f.get("n", 1).Lag(); got != step.want {
				t.Errorf("step %d: %v, want %v", i, got, step.want)
			}
		}
	})
}
