package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
)

func orphaned(t *testing.T) *ownerBench {
	t.Helper()
	b := newOwnerBench(t)
	b.apply(func(v *View) { v.Owner = nodeB })
	if did := b.step(Orphaned{Epoch: 6}); !strings.HasPrefix(did, "Dial") {
		t.Fatalf("got %q, want a dial", did)
	}
	return b
}

func grantOrphan(v *View) { v.Owner, v.Epoch = nodeA, 6 }

func TestOrphanIsResumedWithItsGrant(t *testing.T) {
	b := orphaned(t)
	b.want(b.step(Connected{Conn: b.conn()}), "") // no leader waits for this connection
	if did := b.apply(grantOrphan); !strings.HasPrefix(did, "Resume") {
		t.Errorf("got %q, want a resume", did)
	}
}

func TestFalseDeathLeavesAPlannedMoveItsWait(t *testing.T) {
	b := orphaned(t)
	b.step(Connected{Conn: b.conn()})
	b.step(Announced{Epoch: 6})
	b.want(b.apply(grantOrphan), "")
}

func TestEarlyDialIsTriedOnce(t *testing.T) {
	b := orphaned(t)
	b.want(b.step(Closed{Conn: b.conn(), Verdict: discord.VerdictResume})+b.pass(3*time.Second), "")
	if b.o.failures > 0 {
		t.Errorf("%d failures would slow a later takeover", b.o.failures)
	}
}
