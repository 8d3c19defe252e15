package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/botnode/botnode/discord"
)

func stopWorker(rev uint64) *StopWorker {
	return &StopWorker{Bot: testBot, Rev: rev, StopOptions: StopOptions{Notice: "Back soon"}}
}

func resumeWorker(rev uint64) *ResumeWorker { return &ResumeWorker{Bot: testBot, Rev: rev} }

func TestStoppedWorkerStaysStopped(t *testing.T) {
	type then = []Command
	stop := stopWorker(0)
	resume := resumeWorker(1)
	restart := &RestartConsumer{ConsumerRef: theWorker, Version: 1, Wait: DefaultWait}
	running := then{exclusiveOffer(1, joe), exclusiveOffer(2, mike), exclusiveOffer(3, joe), raise(1, CopyReady)}
	stopped := slices.Concat(running, then{stop, raise(1, CopyGone)})
	paired := then{standbyOffer(1, joe), standbyOffer(2, mike), raise(1, CopyReady), raise(2, CopyReady)}
	for name, c := range map[string]struct {
		first, next []Command
		copies      string
	}{
		"the copy drains":                  {running, then{stop}, "1 draining"},
		"without a wait for quiet":         {running, then{restart, stop}, "1 draining"},
		"a start is called off":            {then{offer(1, joe)}, then{stop}, "1 stopping"},
		"the standby ends too":             {paired, then{stop}, "1 draining, 2 stopping"},
		"a crash in the drain":             {running, then{stop, crash(1, false)}, ""},
		"the node's death":                 {running, then{stop, &Down{Node: joe}}, ""},
		"a restart":                        {stopped, then{restart}, ""},
		"a new supervisor":                 {stopped, then{offer(4, mike)}, ""},
		"a resume":                         {stopped, then{resume}, "3 starting"},
		"which waits for the old copy":     {running, then{stop, resume}, "1 draining"},
		"a late stop undoes no resume":     {stopped, then{resume, stop}, "3 starting"},
		"a late resume undoes no stop":     {running, then{stop, resume, stopWorker(2), resume, raise(1, CopyGone)}, ""},
		"a resume of a running bot is not": {running, then{resumeWorker(0), stop}, "1 draining"},
	} {
		t.Run(name, func(t *testing.T) {
			b := workerBench(t, "")
			for _, cmd := range slices.Concat(c.first, c.next) {
				b.do(cmd)
				b.throughSnapshot()
			}
			b.wantStarted(c.copies)
		})
	}
}

// commandIsRefused commits a command with a token, and reports whether it gets the notice.
func (b *bench) commandIsRefused(token string) bool { return b.interactionIsRefused(2, token) }

func (b *bench) interactionIsRefused(kind int, token string) bool {
	c := b.shard(shard0).C
	raw := fmt.Appendf(nil, `{"id":"7","type":%d,"token":%q}`, kind, token)
	b.must(events(1, c, Event{S: c + 1, Type: discord.EventInteractionCreate, Raw: raw}))
	b.throughSnapshot()
	for e := range b.bot().RetainedFrom(b.bot().LastPos) {
		return b.bot().IsRefused(e)
	}
	b.t.Fatal("the journal lacks the interaction")
	return false
}

// TestOnlyCommandsOfTheStopAreRefused: the old copy may run exactly those that aren't.
func TestOnlyCommandsOfTheStopAreRefused(t *testing.T) {
	b := workerBench(t, "")
	b.must(exclusiveOffer(1, joe), identify(1), raise(1, CopyReady), exclusiveOffer(2, joe))
	b.must(&RestartConsumer{ConsumerRef: theWorker, Version: 1}) // the copy drains without a limit
	before := b.commandIsRefused("before")
	last := b.bot().LastPos
	b.must(stopWorker(0))
	during := b.commandIsRefused("during")
	autocomplete := b.interactionIsRefused(4, "autocomplete")
	b.must(resumeWorker(1))
	after := b.commandIsRefused("after")
	if before || !during || autocomplete || after {
		t.Errorf("refused: before %v, during %v, autocomplete %v, after %v", before, during, autocomplete, after)
	}
	if w := b.worker(); w.Owner(last) != 1 || w.Owner(last+1) != 0 || w.Stop.Notices != 1 {
		t.Errorf("%+v", w)
	}
}

func TestEventsOfAStop(t *testing.T) {
	for name, c := range map[string]struct {
		drops       bool
		messages    int
		waits, lost bool
	}{
		"wait":                    {messages: 50, waits: true},
		"up to the limit":         {messages: 300, waits: true, lost: true},
		"or are dropped":          {drops: true, messages: 50},
		"which is no loss at all": {drops: true, messages: 300},
	} {
		t.Run(name, func(t *testing.T) {
			b := workerBench(t, `,"retain_bytes":1000,"catch_up_bytes":28000`) // 100 messages
			stop := stopWorker(0)
			stop.DropsEvents = c.drops
			b.must(offer(1, joe), identify(1), raise(1, CopyReady), stop, raise(1, CopyGone))
			b.messages(c.messages)
			b.must(resumeWorker(1))
			b.throughSnapshot()
			w := b.worker()
			if waits := w.Read < b.bot().LastPos; waits != c.waits {
				t.Errorf("read up to %d of %d", w.Read, b.bot().LastPos)
			}
			if (w.Lost > 0) != c.lost || w.Stop.Lost != w.Lost || (b.bot().GapCount > 0) != c.lost {
				t.Errorf("%d lost, %d gaps", w.Lost, b.bot().GapCount)
			}
			b.messages(1)
			b.must(resumeWorker(1))
			if w := b.worker(); w.Finished(b.bot().LastPos) {
				t.Error("a repeat of the resume has dropped a later event")
			}
		})
	}
}

func TestTrialOfADeployToAStoppedWorkerBeginsAtTheResume(t *testing.T) {
	b := trialBench(t)
	b.must(stopWorker(0), raise(3, CopyGone))
	b.deploy()
	b.install(3, InstallDone, joe, mike)
	b.wantReleases("replaced replaced starting")
	b.wantStarted("")
	b.must(resumeWorker(1), raise(4, CopyReady))
	b.wantReleases("replaced replaced trial")
}
