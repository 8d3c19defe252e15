package protocol

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
)

const slashCommand = discord.EventInteractionCreate

func TestInteractionFollowsTheBatchInFlight(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	first := b.last().ID
	b.want(b.hear(13, discord.EventMessageCreate, ""), "")
	b.want(b.hear(14, slashCommand, ""), "Events(12..14)")
	b.want(b.hear(15, slashCommand, ""), "") // a flood doesn't cost a batch for each command
	b.want(b.step(Answered{ID: first, Result: fsm.Result{C: 12}}), "")
	b.want(b.answer(fsm.Result{C: 14}), "Events(14..15)")
}

func TestEventsDoNotWaitForASlowCommit(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	b.want(b.hear(13, discord.EventMessageCreate, ""), "")
	if at, _ := b.o.Deadline(b.now); at != b.now+slowCommit {
		t.Errorf("the next tick is in %v", at-b.now)
	}
	b.now += slowCommit
	b.want(b.step(Tick{}), "Events(12..13)")
	b.want(b.hear(14, discord.EventTypingStart, ""), "")
	b.now += slowCommit
	b.want(b.step(Tick{}), "") // it still waits as long as its kind does
	b.now += ignoredDelay
	b.want(b.step(Tick{}), "Events(13..14)")
}

func TestNoBatchFollowsAtANodeThatIsNotFresh(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	b.want(b.hear(13, discord.EventMessageCreate, ""), "")
	b.now += slowCommit
	b.o.SetFresh(b.now)
	b.want(b.step(Tick{}), "")
}

func TestOwnerGoesBackToTheBatchThatHasFailed(t *testing.T) {
	for name, tt := range map[string]struct {
		answer      Answered
		atOnce, due string
	}{
		"unknown": {Answered{Unknown: true}, "", "Events(11..12)"},
		"a gap":   {Answered{Result: fsm.Result{Code: fsm.Gap, C: 11}}, "Events(11..13)", ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := busyBench(t)
			b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
			tt.answer.ID = b.last().ID
			b.want(b.hear(13, slashCommand, ""), "Events(12..13)")
			forgotten := b.last().ID
			b.want(b.step(tt.answer), tt.atOnce)
			b.want(b.step(Answered{ID: forgotten, Result: fsm.Result{Code: fsm.Gap, C: 11}}), "")
			b.now += b.o.Timing.Retry
			b.want(b.step(Tick{}), tt.due)
		})
	}
}

func TestInteractionsThatWaitedForALeaderKeepTheirAgesAndShareACommit(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	b.want(b.step(Answered{ID: b.last().ID, Unknown: true}), "")
	b.now += b.o.Timing.Retry
	b.want(b.step(Tick{}), "Events(11..12)")
	for _, s := range []int64{13, 14, 15} {
		b.now += 2000 * ms
		b.want(b.hear(s, slashCommand, ""), "")
	}
	b.want(b.answer(fsm.Result{C: 12}), "Events(12..13) Events(13..14) Events(14..15)")
	if at := b.last().Cmd.(*fsm.Events).At; at != b.now.Milliseconds() {
		t.Errorf("it seems %d ms old", b.now.Milliseconds()-at)
	}
}

func TestLargeEventIsAloneInFlight(t *testing.T) {
	b := busyBench(t)
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	b.want(b.hear(13, discord.EventGuildCreate, strings.Repeat(" ", fsm.MaxBatch+1)), "")
	b.want(b.hear(14, slashCommand, ""), "")
	b.want(b.answer(fsm.Result{C: 12}), "Events(12..13)")
	b.now += slowCommit
	b.want(b.step(Tick{}), "")
	b.want(b.answer(fsm.Result{C: 13}), "Events(13..14)")
}

func TestShardOfACongestedNodeHasAboutOneFullBatchInFlight(t *testing.T) {
	b := busyBench(t)
	b.o.IsCongested = func() bool { return true }
	b.want(b.hear(12, slashCommand, ""), "Events(11..12)")
	b.want(b.hear(13, slashCommand, strings.Repeat(" ", flushBytes)), "Events(12..13)")
	b.now += slowCommit
	b.want(b.hear(14, slashCommand, ""), "")
	b.want(b.answer(fsm.Result{C: 13}), "Events(13..14)")
}
