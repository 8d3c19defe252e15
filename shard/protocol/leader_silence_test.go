package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

// TestWhenASilentOwnerLosesItsShard: never while it may be fresh, and at the moment that NextSilence names.
func TestWhenASilentOwnerLosesItsShard(t *testing.T) {
	const ms = time.Millisecond
	for name, tc := range map[string]struct {
		elected          Time // when a new term is established, after the owner's last answer; 0 for never
		told, lost, back bool
		want             Time
	}{
		"only late":                      {want: 1250 * ms},
		"unreachable":                    {lost: true, want: 1050 * ms},
		"reachable again":                {lost: true, back: true, want: 1250 * ms},
		"a new leader":                   {elected: 600 * ms, told: true, lost: true, want: 1050 * ms},
		"a new leader that reaches it":   {elected: 600 * ms, told: true, want: 1850 * ms},
		"a new leader that is not told":  {elected: 600 * ms, lost: true, want: 1650 * ms},
		"a new leader after a long time": {elected: 3000 * ms, told: true, lost: true, want: 4050 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			b := newLeaderBench(t, 1, "a", "b")
			b.settle()
			owner, answered := b.shard(0).Owner, b.now
			b.l.Answered(owner, answered, false)
			if tc.elected > 0 {
				b.now += tc.elected
				b.l = NewLeader(DefaultTiming(), b.now)
			}
			if tc.told {
				b.l.EarlierTermsEnded(answered)
			}
			if tc.lost {
				b.l.Unreachable(owner)
			}
			if tc.back {
				b.l.Alive(owner)
			}
			for b.settle(); b.shard(0).Owner == owner && b.now < answered+5*time.Second; b.settle() {
				next := b.l.NextSilence(b.now+333*ms) + 1
				b.pass(1, owner.ID)
				b.now = next
			}
			if got := b.now - answered - 1; got != tc.want {
				t.Errorf("after %v, want %v", got, tc.want)
			}
		})
	}
}

func TestShardStaysLongerIfMostNodesFallSilentTogether(t *testing.T) {
	const usual, longer = 1200 * time.Millisecond, 4200 * time.Millisecond // the last steps before 1.25 and 4.25 s
	for name, tc := range map[string]struct {
		silent         int
		areUnreachable bool
		want           Time
	}{
		"two of five":                       {2, false, usual},
		"four of five":                      {4, false, longer},
		"four of five, whose links are cut": {4, true, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			b := newLeaderBench(t, 1, "a", "b", "c", "d", "e")
			b.settle()
			owner := b.shard(0).Owner
			silent := []string{owner.ID}
			for _, ref := range b.nodes {
				b.l.Answered(ref, b.now, false)
				if ref != owner && len(silent) < tc.silent {
					silent = append(silent, ref.ID)
				}
				if tc.areUnreachable && slices.Contains(silent, ref.ID) {
					b.l.Unreachable(ref)
				}
			}
			answered := b.now
			b.pass(400*time.Millisecond, owner.ID) // the owner is the first to fall silent
			b.settle()
			var kept Time
			for b.shard(0).Owner == owner && b.now < answered+time.Minute {
				kept = b.now - answered
				b.pass(200*time.Millisecond, silent...)
				b.settle()
			}
			if kept != tc.want {
				t.Errorf("the owner has kept its shard for %v, want %v", kept, tc.want)
			}
		})
	}
}

// The leader hears most nodes, but its answers are of no use to them, and no other leader takes over.
func TestNodesThatStayStuckTogetherLoseTheirShards(t *testing.T) {
	b := newLeaderBench(t, 1, "a", "b", "c")
	b.settle()
	owner := b.shard(0).Owner
	b.l.Self = b.nodes[slices.IndexFunc(b.nodes, func(ref fsm.NodeRef) bool { return ref != owner })]
	for end := b.now + 15*time.Second; b.now < end && b.shard(0).Owner == owner; b.now += 200 * time.Millisecond {
		for _, ref := range b.nodes {
			if !b.l.Refuses(b.now, ref, true) {
				b.l.Answered(ref, b.now, false)
			}
		}
		b.settle()
	}
	if b.shard(0).Owner == owner {
		t.Error("the owner has kept its shard")
	}
}

// TestUnheard: a process has stopped acting only after a time in which this leader ran, and didn't answer it.
func TestUnheard(t *testing.T) {
	b := newLeaderBench(t, 1, "a", "b")
	b.settle()
	owner := b.shard(0).Owner
	b.l.Answered(owner, b.now, false)
	b.now += time.Minute
	if b.l.Unheard(owner) {
		t.Error("a pause of the leader counts")
	}
	resumed := b.now
	for b.settle(); !b.l.Unheard(owner) && b.now < resumed+time.Minute; b.settle() {
		b.pass(1, owner.ID)
	}
	if got, want := b.now-resumed, 1400*time.Millisecond; got != want { // the first step after 1.25 s
		t.Errorf("unheard after %v, want %v", got, want)
	}
}
