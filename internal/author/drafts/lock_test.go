package drafts

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// An update's function may take its time. Others wait for it for a moment, and then go on beside it,
// also where two wait for each other.
func TestSlowUpdatesHoldUpNobodyForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		count := func(n *int) error { *n++; return nil }
		crossed := func(first, second string) handler {
			return func(c *call) error {
				_, err := update(c.KV(), first, func(n *int) error {
					time.Sleep(10 * time.Millisecond)
					_, err := update(c.KV(), second, count)
					return errors.Join(err, count(n))
				})
				return err
			}
		}
		s := newStage(t, map[string]handler{
			"ab": crossed("a", "b"),
			"ba": crossed("b", "a"),
			"slow": func(c *call) error {
				_, err := update(c.KV(), "s", func(n *int) error { time.Sleep(time.Minute / 4); return count(n) })
				return err
			},
			"quick": func(c *call) error {
				_, err := update(c.KV(), "s", count)
				return err
			},
		})
		slow := make(chan error, 1)
		go func() { slow <- s.handle("slow") }()
		synctest.Wait()
		s.crowd(20, "quick")
		if took := time.Since(begun); took > time.Second {
			t.Errorf("others waited %v for a slow function", took)
		}
		crosses := make(chan error, 2)
		go func() { crosses <- s.handle("ab") }()
		go func() { crosses <- s.handle("ba") }()
		for range 2 {
			if err := <-crosses; err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(begun); took > 3*time.Second {
			t.Errorf("updates of two keys waited for each other until %v", took)
		}
		if err := <-slow; err != nil {
			t.Error(err)
		}
		if got := s.all()["s"]; got != "21" {
			t.Errorf("21 counted to %s", got)
		}
		s.empty("after slow updates")
	})
}

// A handler that hangs alone with many keys costs others one wait, not one for each key.
func TestOneWaitForAllLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		var keys []string
		for i := range 50 {
			keys = append(keys, fmt.Sprint("k", i))
		}
		l.kv().begin(keys)
		for what, use := range map[string]func(*Txn){
			"begin": func(kv *Txn) { kv.begin(keys) },
			"updates": func(kv *Txn) {
				for _, key := range keys {
					if _, err := update(kv, key, func(n *int) error { *n++; return nil }); err != nil {
						t.Error(err)
					}
				}
			},
		} {
			begun := time.Now()
			use(l.kv())
			if took := time.Since(begun); took > 2*lockTimeout {
				t.Errorf("%s: %v", what, took)
			}
		}
	})
}

// A handler whose run is in vain has no say at its locks any more, whatever it does next.
func TestStaleHandlerReleasesItsLocks(t *testing.T) {
	l := newLedger(t)
	kv := l.kv()
	kv.begin([]string{"k"})
	_, _ = kv.Get("k")
	l.write(fsm.KVChange{Key: "k", Value: []byte("other")})
	if err := kv.BeforeRequest(); !errors.Is(err, ErrStale) {
		t.Fatal(err)
	}
	if n := len(kv.locks); n > 0 {
		t.Errorf("it is inside of %d", n)
	}
}

// What an update comes to after its handler has returned is not written, and says so.
func TestUpdateOutlivesItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		kv := l.kv()
		returned, err := make(chan struct{}), make(chan error, 1)
		go func() {
			err <- kv.Update("k", func([]byte) ([]byte, error) { <-returned; return []byte("v"), nil })
		}()
		synctest.Wait()
		kv.finish()
		close(returned)
		if err := <-err; !errors.Is(err, errReturned) {
			t.Errorf("it is answered %v", err)
		}
		if len(kv.writes)+len(l.drafts.locks) > 0 {
			t.Errorf("left behind: %d writes, %d gates", len(kv.writes), len(l.drafts.locks))
		}
	})
}

// A function that hangs holds its key up once, not everybody who comes after it.
func TestHangingUpdateIsPassedByOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		l.kv().begin([]string{"k"})
		begun := time.Now()
		for range 20 {
			if _, err := update(l.kv(), "k", func(n *int) error { *n++; return nil }); err != nil {
				t.Error(err)
			}
		}
		if took := time.Since(begun); took > 2*lockTimeout {
			t.Errorf("20 updates after each other take %v", took)
		}
	})
}
