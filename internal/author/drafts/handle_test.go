package drafts

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// counter is a handler that counts, tells somebody, and then does something else.
func counter(s **stage, after func(c *call, n int64) error) handler {
	return func(c *call) error {
		n, err := c.KV().Increment("n", 1)
		if err != nil {
			return err
		}
		if err := (*s).send(c); err != nil {
			return err
		}
		return after(c, n)
	}
}

// A handler that hangs after it has counted holds up nobody's answer. Those who
// counted on wait for it for a while, and then count without it.
func TestHangingHandlerHoldsUpCommitsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *stage
		var mu sync.Mutex
		answered := make(map[uint64]time.Duration) // the first answer to each event
		begun := time.Now()
		s = newStage(t, map[string]handler{
			"hangs": counter(&s, func(c *call, _ int64) error {
				<-c.Done()
				return c.Err()
			}),
			"h": counter(&s, func(c *call, _ int64) error {
				mu.Lock()
				defer mu.Unlock()
				if answered[c.Position()] == 0 {
					answered[c.Position()] = time.Since(begun)
				}
				return nil
			}),
		})
		hung := make(chan error, 1)
		go func() { hung <- s.handle("hangs") }()
		synctest.Wait()
		const n = 30
		s.crowd(n, "h")
		for pos, d := range answered {
			if d > 150*time.Millisecond {
				t.Errorf("event %d was answered after %v", pos, d)
			}
		}
		if took := time.Since(begun); len(answered) != n || took < blockLimit || took > blockLimit+time.Second {
			t.Errorf("%d were answered, and committed after %v", len(answered), took)
		}
		if err := <-hung; err == nil {
			t.Error("the one that hangs has not failed")
		}
		if got := s.all()["n"]; got != fmt.Sprint(n) {
			t.Errorf("the count is %s", got)
		}
		if again := s.requests.Load() - n - 1; again > n {
			t.Errorf("%d requests were repeated for %d handlers", again, n)
		}
	})
}

// One that fails takes along who was told a number after its own, and nobody who
// comes later: under a steady load it would never end.
func TestFailureEndsWithWhoBuiltOnIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *stage
		s = newStage(t, map[string]handler{
			"fails": counter(&s, func(*call, int64) error { return errors.New("fails") }),
			"h":     counter(&s, func(*call, int64) error { return nil }),
		})
		const n = 300
		var all sync.WaitGroup
		for i := range n {
			time.Sleep(10 * time.Millisecond)
			if i == 100 {
				all.Go(func() {
					if s.handle("fails") == nil {
						t.Error("it has not failed")
					}
				})
			}
			all.Go(func() {
				if err := s.handle("h"); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		if got := s.all()["n"]; got != fmt.Sprint(n) {
			t.Errorf("the count is %s", got)
		}
		// A request takes as long as ten further handlers need to come.
		if again := s.requests.Load() - n - 1; again < 1 || again > 15 {
			t.Errorf("%d requests were repeated", again)
		}
	})
}

// A handler whose request was refused runs again whatever it makes of that, and
// hasn't failed.
func TestRefusedRequestIsNoFailure(t *testing.T) {
	for name, result := range map[string]func(error) error{
		"returned": func(err error) error { return err },
		"ignored":  func(error) error { return nil },
		"replaced": func(err error) error {
			if err != nil {
				return errors.New("something else")
			}
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runs := 0
				var s *stage
				s = newStage(t, map[string]handler{"h": func(c *call) error {
					_, _ = c.KV().Increment("n", 1)
					if runs++; runs == 1 {
						s.write(fsm.KVChange{Key: "n", Value: []byte("10")})
					}
					err := s.send(c)
					if (runs == 1) != errors.Is(err, ErrStale) {
						t.Errorf("run %d: %v", runs, err)
					}
					return result(err)
				}})
				s.crowd(1, "h")
				if got := s.all()["n"]; got != "11" || runs != 2 || s.requests.Load() != 1 || s.conflicts.Load() != 0 {
					t.Errorf("%s after %d runs, %d requests, %d conflicts", got, runs, s.requests.Load(), s.conflicts.Load())
				}
			})
		})
	}
}

// A handler for which the store changes each time sends its requests in the end.
func TestRefusalsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		var s *stage
		s = newStage(t, map[string]handler{"h": func(c *call) error {
			_, _ = c.KV().Get("n")
			if runs++; runs <= 2*allowStaleAfter {
				s.write(fsm.KVChange{Key: "n", Value: fmt.Append(nil, runs)})
			}
			return s.send(c)
		}})
		s.crowd(1, "h")
		if s.requests.Load() < 2 || s.requests.Load() > 5 || s.conflicts.Load() == 0 {
			t.Errorf("%d runs, %d requests, %d conflicts", runs, s.requests.Load(), s.conflicts.Load())
		}
	})
}

// Who writes a key waits for those that are about to commit what they read of it:
// it costs them no request.
func TestWriterWaitsForReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s *stage
		s = newStage(t, map[string]handler{
			"reads": func(c *call) error {
				if _, err := c.KV().Get("setting"); !errors.Is(err, ErrNotFound) {
					return fmt.Errorf("it is there: %w", err)
				}
				return s.send(c)
			},
			"writes": func(c *call) error { return c.KV().Put("setting", []byte("on")) },
		})
		var all sync.WaitGroup
		all.Go(func() { s.crowd(20, "reads") })
		synctest.Wait()
		all.Go(func() { s.crowd(1, "writes") })
		all.Wait()
		if s.requests.Load() != 20 || s.conflicts.Load() != 0 {
			t.Errorf("%d requests, %d conflicts", s.requests.Load(), s.conflicts.Load())
		}
	})
}

// The store of a handler that has returned is closed.
func TestKVEndsWithItsHandler(t *testing.T) {
	l := newLedger(t)
	kv := l.kv()
	if err := kv.Put("a", []byte("1")); err != nil {
		t.Fatal(err)
	}
	if code := l.commit(kv); code != fsm.OK {
		t.Fatal(code)
	}
	if _, err := kv.Get("a"); !errors.Is(err, errReturned) {
		t.Errorf("read: %v", err)
	}
	if err := kv.Put("a", []byte("2")); !errors.Is(err, errReturned) {
		t.Errorf("written: %v", err)
	}
}
