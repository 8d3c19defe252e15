package cluster

import (
	"testing"
	"time"
)

// givesUp reports when a hand-over is given up in which a node has so many shards after
// each second.
func givesUp(shards ...int) (seconds int) {
	begun := time.Now()
	p := progress{last: begun, shards: shards[0]}
	for i, n := range shards {
		if p.stuck(begun.Add(time.Duration(i)*time.Second+time.Millisecond), n) {
			return i
		}
	}
	return -1
}

// TestHandOverIsGivenUp when nothing has gone for three seconds.
func TestHandOverIsGivenUp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		shards []int
		want   int
	}{
		{[]int{2, 2, 2, 2, 2}, 3}, {[]int{9, 8, 7, 6, 5, 4, 3, 2, 1}, -1}, {[]int{2, 2, 1, 1, 1, 1, 1}, 5},
	} {
		if got := givesUp(c.shards...); got != c.want {
			t.Errorf("%v: after %d s, want %d", c.shards, got, c.want)
		}
	}
}
