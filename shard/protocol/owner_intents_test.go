package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

func TestOwnerDoesWithoutRefusedIntents(t *testing.T) {
	const usual, content, members = discord.IntentsDefault, discord.IntentMessageContent, discord.IntentGuildMembers
	for name, c := range map[string]struct {
		asked, denied, next discord.Intents // next is 0 if the owner stops
		sessions            uint64
	}{
		"one is denied":        {usual | content | members, content, usual | members, 1},
		"the flags say none":   {usual | content | members, 0, usual, 1},
		"none is privileged":   {usual, content, 0, 1},
		"it never had a start": {usual | content, content, 0, 0},
	} {
		b := newOwnerBench(t)
		b.o.view = View{Intents: uint64(c.asked), Sessions: c.sessions}
		b.o.conn = conn{id: 1, phase: Identifying, bound: true, intents: uint64(c.asked)}
		Closed{Conn: 1, Verdict: discord.VerdictFatal, Disallowed: true, Denied: c.denied}.step(b.o, b.now)
		next := discord.Intents(b.o.allowedIntents())
		if b.o.Stopped() {
			next = 0
		}
		if next != c.next {
			t.Errorf("%s: the next IDENTIFY has %v, want %v", name, next, c.next)
		}
	}
}

// TestBotGrowsWithoutARefusedIntent: a successor of the same shard is how the intent comes back, so it asks for all.
func TestBotGrowsWithoutARefusedIntent(t *testing.T) {
	const all = uint64(discord.IntentsDefault | discord.IntentMessageContent)
	for to, want := range map[fsm.ShardKey]uint64{
		ownerShard: all, {Layout: 2 * ownerShard.Layout}: uint64(discord.IntentsDefault),
	} {
		b := identifyingBench(t)
		b.o.view.Intents, b.o.next.intents, b.o.next.to = all, all, to
		b.o.stepSuccessor(b.now, Closed{Conn: b.next(), Verdict: discord.VerdictFatal, Disallowed: true})
		soon := b.o.next.retryAt < b.now+time.Minute
		b.o.next.to = to
		if got := b.o.successorIntents(); got != want || soon != (want != all) {
			t.Errorf("the successor for %v asks for %v; soon: %v", to, discord.Intents(got), soon)
		}
	}
}
