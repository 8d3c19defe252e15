package cacheview

import (
	"fmt"
	"iter"
	"slices"
	"sync"
	"testing"

	"github.com/botnode/botnode/cache"
)

// Iterators read in pages, hold no lock in the loop's body, and read no more
// than the loop takes.
func TestWalksHoldNoLock(t *testing.T) {
	t.Parallel()
	const members = 2*Page + 7
	c := cache.New(cache.DefaultPolicies())
	c.Apply(0, 1, "READY", []byte(`{"user":{"id":"9"},"guilds":[{"id":"100"}]}`))
	c.Apply(0, 1, "GUILD_CREATE", []byte(`{"id":"100"}`))
	for i := range members {
		c.Apply(0, 1, "GUILD_MEMBER_ADD", fmt.Appendf(nil, `{"guild_id":"100","user":{"id":"%d","username":"u"},"roles":[]}`, i+1))
	}
	var mu sync.Mutex
	looks := 0
	look := Reader(func(f func(*cache.Cache)) error {
		mu.Lock()
		defer mu.Unlock()
		looks++
		f(c)
		return nil
	})
	seen := 0
	for m, err := range look.Of(cache.Members, 100) {
		if err != nil || int(m.Ref.ID) != seen+1 {
			t.Fatalf("member %d is %v, %v", seen, m.Ref.ID, err)
		}
		seen++
		if !mu.TryLock() {
			t.Fatal("the lock is held in the loop's body")
		}
		if seen == Page/2 { // one that is read already, one that isn't yet
			for _, id := range []int{Page - 1, 2*Page + 1} {
				c.Apply(0, 1, "GUILD_MEMBER_REMOVE", fmt.Appendf(nil, `{"guild_id":"100","user":{"id":"%d"}}`, id))
			}
		}
		mu.Unlock()
		if seen == 2*Page {
			break
		}
	}
	if looks != 2 {
		t.Errorf("%d pages read for %d members", looks, seen)
	}
	if got := len(slices.Collect(keys(look.Of(cache.Members, 100)))); got != members-2 {
		t.Errorf("%d members, want %d", got, members-2)
	}
}

func keys[K, V any](seq iter.Seq2[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) {
		for k := range seq {
			if !yield(k) {
				return
			}
		}
	}
}
