package drafts

import (
	"context"
	"maps"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard"
)

// While one node's chain goes on, all that another node reads of the key is stale by the time of its commit. So nodes
// that compete for a key take turns. A refused commit gives its node a claim to the key. A transaction that finds such
// a claim of another node makes one of its own, and waits until the earlier claims have ended.

// claimPatience is how long a node holds back its writes for one claim, whose handlers may be slow.
const claimPatience = time.Second

// claimWait is the node's wait for another node's claim. The drafts' mutex guards it.
type claimWait struct {
	until time.Time
	// watched is closed when the transaction that watches the state for all waiters stops doing so. It is nil if none
	// does. If each waiter watched, a backlog would wake at every entry of the log.
	watched chan struct{}
}

// claimState is a transaction's part in the turns between nodes.
type claimState struct {
	hasClaimed bool
	stopWait   context.CancelFunc // ends the wait for a claim; nil if there is none
}

// awaitClaims waits until no claim of another node has precedence over the transaction's writes. If the transaction
// first has to make a claim of its own, it returns the key at once.
func (t *Txn) awaitClaims(ctx context.Context) (keyToClaim string, err error) {
	t.d.mu.Lock()
	defer t.d.mu.Unlock()
	for {
		claim, wait := t.claimAhead()
		if wait == nil {
			return "", nil
		}
		if ctx.Err() != nil {
			return "", context.Cause(ctx)
		}
		t.letOthersRecompute()
		if !t.sent {
			t.d.drop(t) // it is cheap to repeat, and would hold up those whose turn comes earlier
		}
		if !t.hasClaimed {
			t.hasClaimed = true
			return claim.Key, nil
		}
		t.awaitClaim(ctx, claim, wait)
	}
}

// claimOutcome returns an outcome that only claims a key. The state refuses it, and the transaction then settles again.
func (t *Txn) claimOutcome(key string) shard.Outcome {
	again := func() (shard.Outcome, bool) { return shard.Outcome{Settle: t.settle, End: t.end}, true }
	return shard.Outcome{Link: fsm.Link{Claim: key}, Again: again, End: t.end}
}

// claimAhead returns a claim that the transaction has to wait for. The wait is nil if there is none.
func (t *Txn) claimAhead() (fsm.KeyClaim, *claimWait) {
	d := t.d
	holdsUpOthers := t.queued && (t.committing || t.isAwaited)
	if holdsUpOthers {
		return fsm.KeyClaim{}, nil
	}
	var ahead []fsm.KeyClaim
	d.state(func(b *fsm.Bot) {
		var isInClaim bool
		ahead, isInClaim = b.ClaimsAhead(t.entry.Runner, t.id())
		t.hasClaimed = t.hasClaimed || isInClaim
		maps.DeleteFunc(d.claimWaits, func(c fsm.KeyClaim, _ *claimWait) bool { return !b.ClaimStands(c) })
	})
	for _, claim := range ahead {
		if _, writes := t.written(claim.Key); !writes {
			continue
		}
		wait := d.claimWaits[claim]
		if wait == nil {
			wait = &claimWait{until: d.now().Add(claimPatience)}
			put(&d.claimWaits, claim, wait)
		}
		if d.now().Before(wait.until) {
			return claim, wait
		}
	}
	return fsm.KeyClaim{}, nil
}

// awaitClaim waits until a claim ends, or the wait for it does. It may return earlier.
func (t *Txn) awaitClaim(ctx context.Context, claim fsm.KeyClaim, wait *claimWait) {
	ctx, cancel := context.WithDeadline(ctx, wait.until)
	defer cancel()
	t.stopWait = cancel
	defer func() { t.stopWait = nil }()
	if watched := wait.watched; watched != nil {
		t.unlocked(func() {
			select {
			case <-watched:
			case <-ctx.Done():
			}
		})
		return
	}
	wait.watched = make(chan struct{})
	t.unlocked(func() { t.d.watchClaim(ctx, claim) })
	close(wait.watched)
	wait.watched = nil
}

// watchClaim returns when a claim has ended, or ctx has.
func (d *Drafts) watchClaim(ctx context.Context, claim fsm.KeyClaim) {
	for {
		changed := d.changed()
		stands := false
		d.state(func(b *fsm.Bot) { stands = b.ClaimStands(claim) })
		if !stands {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// markAwaited lets a transaction commit in the turn of one that is behind it.
func (t *Txn) markAwaited() {
	t.isAwaited = true
	if t.stopWait != nil {
		t.stopWait()
	}
}
