package shard

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/shard/protocol"
)

func TestDeadlineThatPassedSinceTheLastStepIsKept(t *testing.T) {
	bot := &BotOptions{Name: "default"}
	m, _ := newTestManager(t, bot)
	r := newRunner(m, bot, fsm.ShardRef{Bot: bot.Name, Shard: testShard})
	r.stepped = m.now() - time.Minute
	view := protocol.View{Epoch: 1, Owner: m.o.Self, SID: "s"}
	r.owner.Step(r.stepped, protocol.Applied{View: view, FreshUntil: m.now() + time.Hour})
	for range 2 { // after the second failed dial the owner waits some milliseconds
		r.owner.Step(r.stepped, protocol.Closed{Conn: r.owner.Conn()})
	}
	if wait := r.wait(); wait != 0 {
		t.Errorf("the owner gets its tick in %v", wait)
	}
}
