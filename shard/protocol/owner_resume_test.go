package protocol

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
)

// resumes goes on from what the owner did last until it has written RESUME or proposed the
// session's end, and returns where it dialled.
func (b *ownerBench) resumes(got string) (dialled string, lost bool) {
	b.t.Helper()
	for range 10_000 {
		if strings.Contains(got, "Lost") {
			return "", true
		}
		if at := strings.Index(got, "Dial("); at >= 0 {
			b.want(b.step(Connected{Conn: b.conn()}), "Resume(10)")
			return got[at:], false
		}
		b.now += 20 * time.Millisecond
		got = b.step(Tick{})
	}
	b.t.Fatal("neither a RESUME nor the session's end")
	return "", false
}

// TestOwnerGivesUpAForgottenSession: Discord may have forgotten a session and not say so.
// After some tries at both addresses a new one begins, in whatever way the RESUMEs end.
func TestOwnerGivesUpAForgottenSession(t *testing.T) {
	for name, tt := range map[string]struct {
		end         func(b *ownerBench) string
		least, most time.Duration
	}{
		"closed":              {func(b *ownerBench) string { return b.step(Closed{Conn: b.conn(), Verdict: discord.VerdictResume}) }, time.Minute, 100 * time.Second},
		"op 7":                {func(b *ownerBench) string { return b.step(ReconnectAsked{Conn: b.conn()}) }, time.Minute, 100 * time.Second},
		"op 9, \"resumable\"": {func(b *ownerBench) string { return b.step(Invalidated{Conn: b.conn(), Resumable: true}) }, time.Minute, 100 * time.Second},
		"silence": {func(b *ownerBench) string {
			b.now += b.o.Timing.Answer
			return b.step(Tick{})
		}, time.Minute, 100 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			b := newOwnerBench(t)
			b.apply(nil)
			b.want(b.step(Connected{Conn: b.conn()}), "Resume(10)")
			begun, at := b.now, map[string]int{"Dial(s)": 1}
			for {
				dialled, lost := b.resumes(tt.end(b))
				if lost {
					break
				}
				at[dialled]++
			}
			if took := b.now - begun; took < tt.least || took > tt.most {
				t.Errorf("given up after %v", took)
			}
			if at["Dial(s)"] == 0 || at["Dial()"] == 0 {
				t.Errorf("tried at %v", at)
			}
			b.now += 5 * time.Second
			b.want(b.apply(func(v *View) { v.SID, v.URL = "", "" }), "Dial()")
			b.want(b.step(Connected{Conn: b.conn()}), "AskPermit")
		})
	}
}

// A RESUME without an answer is soon tried again. A Discord that is slow still gets half a minute at each address.
func TestOwnerWaitsLessForItsFirstResume(t *testing.T) {
	b := newOwnerBench(t)
	b.apply(nil)
	b.want(b.step(Connected{Conn: b.conn()}), "Resume(10)")
	for try, wait := range []time.Duration{10 * time.Second, 30 * time.Second, 30 * time.Second} {
		b.now += wait - time.Millisecond
		b.want(b.step(Tick{}), "")
		b.now += time.Millisecond
		if _, lost := b.resumes(b.step(Tick{})); lost != (try == 2) {
			t.Fatalf("after try %d, the session is lost: %v", try+1, lost)
		}
	}
}

// TestOwnerKeepsASessionThatGoesOn: an event shows that Discord has it, however often the
// connection ends; and what ends before its RESUME says nothing of the session.
func TestOwnerKeepsASessionThatGoesOn(t *testing.T) {
	b := newOwnerBench(t)
	b.apply(nil)
	b.step(Connected{Conn: b.conn()})
	for range 40 {
		for range 3 {
			b.resumes(b.step(Closed{Conn: b.conn()}))
		}
		b.o.inflight = nil
		b.read(b.view.C + 1)
		b.now += time.Minute
		if b.o.Phase() != Live {
			t.Fatalf("phase %v", b.o.Phase())
		}
	}
	b.step(Closed{Conn: b.conn()})
	for range 40 { // not reached
		b.step(Closed{Conn: b.conn()})
		b.now += time.Minute
		b.want(b.step(Tick{})[:4], "Dial")
	}
}

// TestOwnerGivesUpWithoutTheSessionsAddress: that one may be gone, and the general one refuses.
func TestOwnerGivesUpWithoutTheSessionsAddress(t *testing.T) {
	b := newOwnerBench(t)
	got := b.apply(nil)
	for began := b.now; !strings.Contains(got, "Lost"); got = b.step(Tick{}) {
		for strings.Contains(got, "Dial(") {
			if strings.Contains(got, "Dial()") {
				b.want(b.step(Connected{Conn: b.conn()}), "Resume(10)")
			}
			got = b.step(Closed{Conn: b.conn()})
		}
		if strings.Contains(got, "Lost") {
			return
		}
		if b.now += 20 * time.Millisecond; b.now > began+2*time.Minute {
			t.Fatal("the session is never given up")
		}
	}
}

// TestOwnerForgetsOldRefusals: a shard that comes back later is not judged by the RESUMEs that
// were refused before it went.
func TestOwnerForgetsOldRefusals(t *testing.T) {
	b := newOwnerBench(t)
	b.apply(nil)
	b.step(Connected{Conn: b.conn()})
	for range 5 {
		b.resumes(b.step(Closed{Conn: b.conn()}))
	}
	b.apply(func(v *View) { v.Epoch, v.Owner = 6, nodeB })
	b.now += time.Hour
	got := b.apply(func(v *View) { v.Epoch, v.Owner = 7, nodeA })
	for begun := b.now; ; got = b.step(Closed{Conn: b.conn()}) {
		if _, lost := b.resumes(got); lost {
			if took := b.now - begun; took < b.o.Timing.Forgotten {
				t.Errorf("given up after %v", took)
			}
			return
		}
	}
}
