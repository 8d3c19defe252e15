package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/deferral"
)

func allow(id, seq, upTo uint64) *Allow {
	return &Allow{ConsumerRef: theWorker, ID: id, Allowance: Allowance{Seq: seq, UpTo: upTo}}
}

// allowanceBench has copy 1 active at a node, with five events waiting. joe owns the shard.
func allowanceBench(t *testing.T, node NodeRef) *bench {
	b := workerBench(t, "")
	b.must(offer(1, node), identify(1), raise(1, CopyReady))
	b.messages(5)
	return b
}

func (b *bench) allowed() uint64 {
	w := b.worker()
	cp, _ := w.Copy(1)
	return cp.Allowance.UpTo
}

func TestWhichBatchesExtendAnAllowance(t *testing.T) {
	for name, c := range map[string]struct {
		node       NodeRef
		upTo, want uint64
	}{
		"the copy's node has read them": {joe, 5, 7},
		"another node has":              {mike, 5, 5},
		"the copy has a backlog":        {joe, 4, 4},
		"the copy's events run again":   {joe, 0, 0},
	} {
		b := allowanceBench(t, c.node)
		b.must(allow(1, 1, c.upTo))
		b.messages(2)
		b.throughSnapshot()
		if got := b.allowed(); got != c.want {
			t.Errorf("%s: allowed up to %d, want %d", name, got, c.want)
		}
	}
}

func TestLastAllowanceIsNotExtended(t *testing.T) {
	b := allowanceBench(t, joe)
	last := allow(1, 1, 5)
	last.IsLast = true
	b.must(last)
	b.throughSnapshot()
	b.messages(1)
	if b.allowed() != 5 {
		t.Errorf("allowed up to %d", b.allowed())
	}
}

func TestEventRunForASuccessorGetsItsNotice(t *testing.T) {
	b := allowanceBench(t, joe)
	report := ack(1, 2)
	report.Awaited = AwaitedAnswers{Seq: 1, Interactions: []AwaitedAnswer{NewAwaitedAnswer(4, 2000, "token")}}
	b.must(allow(1, 1, 2), report, raise(1, CopyStopping))
	if record := b.bot().Deferral(DeferralName("token")); !record.AwaitsNotice() {
		t.Errorf("%+v", record)
	}
}

func TestLateAllowHasNoEffect(t *testing.T) {
	b := allowanceBench(t, joe)
	b.must(allow(1, 2, 4))
	if res := b.do(allow(1, 1, 1))[0]; res.Code != Old || b.allowed() != 4 {
		t.Errorf("%+v, allowed up to %d", res, b.allowed())
	}
}

func TestLostCopyFinishesWhatItWasAllowed(t *testing.T) {
	for name, end := range map[string]Command{"its node is down": &Down{Node: mike}, "it is silent": crash(1, false)} {
		b := allowanceBench(t, mike)
		b.must(allow(1, 1, 4), ack(1, 2, 1), end)
		b.throughSnapshot()
		w := b.worker()
		losses := b.bot().Losses()
		if w.Read != 4 || len(w.Open) > 0 || b.bot().Interrupted != 3 || len(losses) != 1 {
			t.Fatalf("%s: %+v, %d interrupted, %+v", name, w.Progress, b.bot().Interrupted, losses)
		}
		if !slices.Equal(losses[0].Events, []uint64{1, 3, 4}) || losses[0].Node != mike.ID {
			t.Errorf("%s: %+v", name, losses[0])
		}
		b.must(&ReportErrors{Bot: testBot, ID: 1, Loss: 1})
		if res := b.do(&ReportErrors{Bot: testBot, ID: 2, Loss: 1})[0]; res.Code != Old || len(b.bot().Losses()) > 0 {
			t.Errorf("%s: a second report of the loss: %+v", name, res)
		}
	}
}

func TestCopyThatReportsItsEndLeavesWhatItHasNotBegun(t *testing.T) {
	b := allowanceBench(t, joe)
	stopping := raise(1, CopyStopping)
	stopping.Ending.Interrupted = 1
	b.must(allow(1, 1, 5), ack(1, 2), stopping)
	b.do(stopping, raise(1, CopyGone)) // the first is a repeat
	if w := b.worker(); w.Read != 2 || b.bot().Interrupted != 1 || len(b.bot().Losses()) > 0 {
		t.Errorf("%+v, %d interrupted", w.Progress, b.bot().Interrupted)
	}
}

func TestNodeIsLostJustAfterItsCopysLastReport(t *testing.T) {
	b := allowanceBench(t, mike)
	last := ack(1, 2)
	last.Awaited = AwaitedAnswers{Seq: 1, Interrupted: []uint64{2}}
	b.must(allow(1, 1, 2), last, &Down{Node: mike})
	losses := b.bot().Losses()
	if b.bot().Interrupted != 1 || len(losses) != 1 || !slices.Equal(losses[0].Events, []uint64{2}) {
		t.Errorf("%d interrupted, %+v", b.bot().Interrupted, losses)
	}
}

func TestLostCopyLeavesTheEventsOfADrainingCopy(t *testing.T) {
	b := allowanceBench(t, joe)
	b.must(offer(2, mike), &RestartConsumer{ConsumerRef: theWorker, Version: 1}, identify(2), raise(2, CopyReady))
	b.messages(2)
	b.must(ack(1, 5, 4), allow(2, 1, 6), &Down{Node: mike})
	if w := b.worker(); w.Read != 6 || !slices.Equal(w.Open, []OpenEvent{{Pos: 4}}) {
		t.Errorf("%+v", w.Progress)
	}
}

func TestOnlyTheNewestAwaitedAnswersGetANotice(t *testing.T) {
	b := allowanceBench(t, joe)
	for _, seq := range []uint64{3, 2} { // they commit out of order
		report := ack(1, 5)
		token := fmt.Sprint("token ", seq)
		report.Awaited = AwaitedAnswers{Seq: seq, Interactions: []AwaitedAnswer{NewAwaitedAnswer(seq, 2000, token)}}
		b.must(report)
	}
	b.throughSnapshot()
	b.must(raise(1, CopyStopping))
	b.throughSnapshot()
	newer := b.bot().Deferral(DeferralName("token 3"))
	older := b.bot().Deferral(DeferralName("token 2"))
	if newer.Notice != deferral.Interrupted || older.Notice != deferral.NoNotice {
		t.Errorf("%+v, %+v", newer, older)
	}
}

func TestLostCopyIsNotBlamedForEventsThatItDoesNotGet(t *testing.T) {
	b := workerBench(t, "")
	login := identify(1)
	login.Intents = uint64(discord.IntentGuilds)
	b.must(offer(1, mike), login, raise(1, CopyReady))
	b.messages(2)
	b.must(allow(1, 1, 2), &Down{Node: mike})
	if b.bot().Interrupted != 0 || len(b.bot().Losses()) > 0 {
		t.Errorf("%d interrupted", b.bot().Interrupted)
	}
}

func TestTrialCountsOnlyTheProgramsOwnCrashes(t *testing.T) {
	for isBlameless, want := range map[bool]string{false: "live crashed", true: "replaced trial"} {
		b := deployBench(t)
		b.install(2, InstallDone, mike)
		b.must(raise(1, CopyGone))
		for id := uint64(3); id < 3+TrialCrashes; id++ {
			end := crash(id, false)
			end.Ending.Blameless = isBlameless
			b.must(identify(id), raise(id, CopyReady), offer(id+1, joe), end)
		}
		b.wantReleases(want)
	}
}
