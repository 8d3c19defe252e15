package drafts

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// increment runs a handler that counts at an entry. It returns the number that the handler saw, and its outcome.
func (l *ledger) increment(e *fsm.Entry) (n int64, out shard.Outcome) {
	out, _ = l.drafts.Handle(l.t.Context(), e, "h", func(kv *Txn) shard.Outcome {
		var err error
		n, err = kv.Increment("n", 1)
		return shard.Outcome{Err: err}
	})
	return n, out
}

// mustSettle returns what an outcome commits. It fails the test if that takes a minute, or the handler has to rerun.
func mustSettle(t *testing.T, out shard.Outcome) shard.Outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out, ok := out.Settle(ctx)
	if !ok || out.Err != nil {
		t.Fatalf("the transaction doesn't commit: needs a rerun: %v, error: %v", !ok, out.Err)
	}
	return out
}

// A follower hears that a commit is decided before it applies it. If the handler is pending at the entry again when the
// drafts next look, its next run neither reads what the earlier one wrote nor waits for it.
func TestHandlerIsPendingAgainAfterItsCommit(t *testing.T) {
	for name, bringBack := range map[string]func(*ledger, *fsm.Entry) fsm.Result{
		"restore": func(l *ledger, _ *fsm.Entry) fsm.Result {
			return l.apply(&fsm.Renew{Generation: 2, KeepSessions: true})
		},
		// The commit of a handler that was given up meanwhile is answered with fsm.Old, like a repeated one.
		"retried dead letter": func(l *ledger, e *fsm.Entry) fsm.Result {
			l.apply(&fsm.Fail{
				Bot: "default", Shard: e.Shard, Pos: e.Pos, Runner: e.Runner,
				Failed: []fsm.HandlerError{{Handler: "h", Err: "given up", Limit: 1}},
			})
			return l.apply(&fsm.ResolveDeadLetter{Bot: "default", Pos: e.Pos, Retry: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLedger(t)
				e := l.entry()
				_, first := l.increment(e)
				mustSettle(t, first).End(true)
				if res := bringBack(l, e); res.Code != fsm.OK {
					t.Fatalf("the entry isn't back: %+v", res)
				}
				n, second := l.increment(l.newest())
				if n != 1 {
					t.Errorf("the second run counts %d, want 1", n)
				}
				mustSettle(t, second)
			})
		})
	}
}

// A transaction that waits for this node to apply a commit runs again when a restore undoes that commit.
func TestRestoreEndsTheWaitForACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		_, first := l.increment(l.entry())
		mustSettle(t, first).End(true)
		_, second := l.increment(l.entry())
		time.AfterFunc(time.Second, func() { l.apply(&fsm.Renew{Generation: 2}) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if out, settled := second.Settle(ctx); settled {
			t.Errorf("the handler doesn't run again: writes %+v, error %v", out.Writes, out.Err)
		}
	})
}

// The drafts are unlocked between finding a transaction to wait for and the wait. If that transaction leaves and is
// enqueued again in between, it is behind the waiter, and the two must not wait for each other.
func TestAwaitedTransactionMovesBehindItsWaiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		counter := l.kv()
		if _, err := update(counter, "n", func(n *int) error { *n++; return nil }); err != nil {
			t.Fatal(err)
		}
		counter.finish()
		setter := l.kv()
		if err := setter.Put("n", []byte("10")); err != nil {
			t.Fatal(err)
		}
		setter.finish()
		_, first, _ := setter.prepareCommit()
		if first == nil {
			t.Fatal("the setter doesn't wait for the counter")
		}

		l.write(fsm.KVChange{Key: "n", Value: []byte("5")}) // so the counter is recomputed, behind the setter
		go counter.settle(t.Context())
		synctest.Wait()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.drafts.await(ctx, first, nil); err != nil {
			t.Errorf("the setter waits for the counter, which waits for the setter: %v", err)
		}
	})
}
