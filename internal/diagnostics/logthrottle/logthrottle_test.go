package logthrottle

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestTally: the first at once, then one line a minute with how many there were, and what
// comes after a quiet minute is a first again.
func TestTally(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines Log[string]
		var mu sync.Mutex // guards got
		var got []int
		add := func(kind string, n int) {
			for range n {
				lines.Add(kind, func(times int) {
					mu.Lock()
					defer mu.Unlock()
					got = append(got, times)
				})
			}
		}
		want := func(when string, w ...int) {
			t.Helper()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(got, w) {
				t.Errorf("%s: %v, want %v", when, got, w)
			}
			got = nil
		}
		add("a", 1)
		want("the first", 1)
		add("a", 999)
		add("b", 1)
		want("in the minute, and of another kind", 1)
		time.Sleep(Every)
		want("after a minute", 999)
		add("a", 2)
		want("in the next minute")
		time.Sleep(Every)
		want("after it", 2)
		time.Sleep(Every)
		want("after a quiet one")
		add("a", 3)
		want("then", 1)
		lines.Close()
		want("at the end", 2)
		add("a", 1)
		want("after the end", 1)
		time.Sleep(2 * Every)
		want("no timer is left")
	})
}
