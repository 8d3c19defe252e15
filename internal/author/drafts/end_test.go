package drafts

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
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
		second, _ := l.drafts.Handle(t.Context(), l.entry(), "h", func(kv *Txn) shard.Outcome {
			_, err := kv.Increment("n", 1)
			// With this change it can't be a link, which wouldn't wait.
			return shard.Outcome{Err: errors.Join(err, kv.Change(fsm.KVChange{Key: "other/", DeletePrefix: true}))}
		})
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
		if err := l.drafts.await(ctx, first, nil, nil); err != nil {
			t.Errorf("the setter waits for the counter, which waits for the setter: %v", err)
		}
	})
}

// A run that a restore has ended may go on for a while. No later run reads its writes.
func TestRestoreHidesARunningHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		old := l.kv()
		if _, err := old.Increment("n", 1); err != nil || old.BeforeRequest() != nil {
			t.Fatal("the first run can't send its request")
		}
		l.apply(&fsm.Renew{Generation: 2, KeepSessions: true})
		for range 2 {
			n, out := l.increment(l.newest())
			if n != 1 {
				t.Errorf("a run after the restore counts %d, want 1", n)
			}
			out.End(false)
			_ = old.BeforeRequest()
		}
	})
}

// The commit that a transaction waits for never ends.
func TestWaitForACommitIsReportedAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		stuck := l.entry()
		_, first := l.increment(stuck)
		mustSettle(t, first)
		waits := make(chan Wait, 1)
		second, _ := l.drafts.Handle(t.Context(), l.entry(), "later", func(kv *Txn) shard.Outcome {
			kv.OnWait = func(w Wait) { waits <- w }
			return shard.Outcome{Err: kv.Put("n", []byte("7"))}
		})
		ctx, cancel := context.WithTimeout(t.Context(), maxWait+time.Second)
		defer cancel()
		if out, settled := second.Settle(ctx); !settled || len(out.Writes) != 1 {
			t.Errorf("the waiter doesn't commit: %v", out.Err)
		}
		want := Wait{Key: "n", Handler: "h", Pos: stuck.Pos, State: "committing"}
		if len(waits) == 0 || <-waits != want {
			t.Errorf("the wait isn't reported as %+v", want)
		}
	})
}

// A backlog waits behind one commit. Each of its transactions names that commit, and the node's handlers have to wait
// while they all do so. That may not take much longer than it took to run the backlog's handlers.
func TestBacklogReportsItsWaitQuickly(t *testing.T) {
	l := newLedger(t)
	l.m.Strict = false
	began := time.Now()
	backlog := make([]*Txn, 1000)
	for i := range backlog {
		_, _ = l.drafts.Handle(t.Context(), l.entry(), "h", func(kv *Txn) shard.Outcome {
			backlog[i] = kv
			_, err := kv.Increment("n", 1)
			return shard.Outcome{Err: errors.Join(err, kv.Add("total", 1))}
		})
		backlog[i].prepareCommit()
	}
	handling := time.Since(began)

	began = time.Now()
	want := Wait{Key: "n", Handler: "h", Pos: backlog[0].entry.Pos, State: "committing"}
	for _, kv := range backlog[1:] {
		if got := kv.awaitedCommit(); got == nil || *got != want {
			t.Fatalf("a transaction waits for %+v, want %+v", got, want)
		}
	}
	if reporting := time.Since(began); reporting > 10*handling {
		t.Errorf("the reports took %v, and the handlers %v", reporting, handling)
	}
}

// Several handlers have read a key and hang, behind a commit that is under way. A writer wakes once for all of them.
func TestSlowReadersAreDroppedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		_, head := l.increment(l.entry())
		mustSettle(t, head)
		readers := []*Txn{l.kv(), l.kv(), l.kv()}
		const patient = 1 // this one is the rerun of a slow handler, and so has more time
		readers[patient].wasted = time.Minute
		for _, kv := range readers {
			if _, err := kv.Get("n"); err != nil || kv.BeforeRequest() != nil {
				t.Fatal("a reader can't send its request")
			}
		}
		writer := l.kv()
		if err := writer.Add("n", 1); err != nil || !writer.finish() {
			t.Fatal("the writer can't finish")
		}
		_, first, _ := writer.prepareCommit()
		if err := l.drafts.await(t.Context(), first, nil, nil); err != nil {
			t.Fatal(err)
		}
		for i, kv := range readers {
			if want := i == patient; kv.queued != want {
				t.Errorf("reader %d is queued: %v, want %v", i, kv.queued, want)
			}
		}
	})
}

// Another handler keeps a key to itself, by one conflict after the other.
func TestWaitForARerunIsReportedAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLedger(t)
		ctx, cancel := context.WithTimeout(t.Context(), maxWait+time.Second)
		defer cancel()
		conflicted := func() *Txn {
			kv := newTxn(l.drafts, runState{entry: l.entry(), handler: "h"})
			if err := errors.Join(kv.Put("n", nil), l.drafts.awaitRerun(ctx, kv)); err != nil {
				t.Fatal(err)
			}
			return kv
		}
		holder, waiter := conflicted(), conflicted()
		go func() {
			for l.drafts.awaitRerun(ctx, holder) == nil && pause.For(ctx, time.Second) == nil {
			}
		}()
		synctest.Wait()
		waits := make(chan Wait, 1)
		waiter.OnWait = func(w Wait) { waits <- w }
		if err := l.drafts.awaitRerun(ctx, waiter); err != nil {
			t.Errorf("the waiter never runs again: %v", err)
		}
		if len(waits) == 0 || (<-waits).Pos != holder.entry.Pos {
			t.Error("the wait isn't reported with the holder's event")
		}
	})
}
