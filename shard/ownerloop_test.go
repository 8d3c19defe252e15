package shard

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

// The answer to a batch comes by mail, and the next batch waits for it.
func TestFloodOfEventsLetsTheMailThrough(t *testing.T) {
	bot := &BotOptions{Name: "default"}
	m, _ := newTestManager(t, bot)
	ol := newOwnerLoop(m, bot, fsm.ShardRef{Bot: bot.Name, Shard: testShard})
	for range 2 {
		ol.events <- protocol.EventRead{}
		ol.events <- mark{reached: make(chan struct{})}
	}
	ol.drain()
	if left := len(ol.events); left != 2 {
		t.Errorf("%d inputs are left, want the two behind the first mark", left)
	}
}

func TestDeadlineThatPassedSinceTheLastStepIsKept(t *testing.T) {
	bot := &BotOptions{Name: "default"}
	m, _ := newTestManager(t, bot)
	ol := newOwnerLoop(m, bot, fsm.ShardRef{Bot: bot.Name, Shard: testShard})
	ol.steppedAt = m.now() - time.Minute
	view := protocol.View{Epoch: 1, Owner: m.o.Self, SID: "s"}
	ol.owner.Step(ol.steppedAt, protocol.Applied{View: view, FreshUntil: m.now() + time.Hour})
	for range 2 { // after the second failed dial the owner waits some milliseconds
		ol.owner.Step(ol.steppedAt, protocol.Closed{Conn: ol.owner.Conn()})
	}
	if wait := ol.wait(); wait != 0 {
		t.Errorf("the owner gets its tick in %v", wait)
	}
}
