package fsm

import (
	"bytes"
	"testing"
)

// The events share a checkpoint, since the bot is quiet.
func TestExpiryLeavesAWorkerItsNewerEvents(t *testing.T) {
	b := newErasing(t)
	b.must(offer(1, joe), identify(1), raise(1, CopyReady))
	old := b.say(1, 40, ann, "old-waits", "")
	b.now += 28 * day
	b.say(2, 40, ann, "new-waits", "")
	b.finish()
	b.must(&ExpireEvents{Bot: testBot, Before: b.now - day})
	b.sweep()
	b.holds(false, "old-waits")
	if w := b.worker(); w.Lost != 1 || w.Watermark() != old {
		t.Fatalf("the worker has lost %d events, up to %d; want the one at %d", w.Lost, w.Watermark(), old)
	}
	if e, ok := b.bot().journal.retained.Get(old + 1); !ok || !bytes.Contains(e.Raw, []byte("new-waits")) {
		t.Errorf("the newer event is %+v", e)
	}
	if _, ok := b.state.Past(b.bot(), old); !ok {
		t.Error("a new copy can't be shown its guilds")
	}
	if b.bot().Holdings().HasBefore(b.now - day) {
		t.Error("something is still due")
	}
}
