package errorlist

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/stack"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/internal/testkit/memlog"
)

const trialTime = 5 * time.Minute

// trialRig has two nodes of one cluster: one runs the old code, and one the new.
type trialRig struct {
	t        *testing.T
	old, new *Collector
	// isWorker makes the records those of a worker. Its releases have the numbers of the builds.
	isWorker bool
	pos      uint64
}

func newTrialRig(t *testing.T, isWorker bool) *trialRig {
	state := memlog.Replica(t, &fsm.Configure{Bot: "b", Config: []byte(`{}`)})
	if err := state.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	r := &trialRig{t: t, old: newCollector(), new: newCollector(), isWorker: isWorker}
	r.old.Version = "old"
	r.new.Version = "new"
	r.old.State = state
	r.new.State = state
	return r
}

func (r *trialRig) deploy() {
	trial := fsm.Trial{
		Release: fsm.BuildNumber("new"), Build: "new", Served: []string{"old"},
		Began: time.Now().UnixMilli(), Ends: time.Now().Add(trialTime).UnixMilli(),
	}
	if _, err := r.new.State.Command(r.t.Context(), &fsm.PutTrial{Bot: "b", Trial: trial}); err != nil {
		r.t.Fatal(err)
	}
}

// pass lets the nodes work for some time.
func (r *trialRig) pass(d time.Duration) {
	for range d / reportEvery {
		time.Sleep(reportEvery)
		for _, c := range []*Collector{r.old, r.new} {
			c.Report(r.t.Context())
			c.judge(r.t.Context())
		}
	}
}

// use records that users have used a slash command, or written a message if name is "".
func (r *trialRig) use(at *Collector, name string, run story.Run, users ...discord.Snowflake) {
	for _, user := range users {
		r.pos++
		r.record(at, name, run, user)
	}
}

// record adds a record to the story of the last use.
func (r *trialRig) record(at *Collector, name string, run story.Run, user discord.Snowflake) {
	e := story.Event{Bot: "b", Pos: r.pos, User: user, Type: discord.EventMessageCreate, At: time.Now()}
	if name != "" {
		e.Type = discord.EventInteractionCreate
		e.Kind = origin.Command
		e.Name = name
	}
	run.Began = time.Now()
	if r.isWorker {
		run.Handler = fsm.HandlerOf(fsm.WorkerConsumer)
		run.Release = fsm.BuildNumber(at.Version)
	} else {
		run.Handler = e.Type
		run.Command = name
	}
	at.Record(&story.Record{Event: e, Runs: []story.Run{run}})
}

// evidence returns what speaks against the new code now, or "".
func (r *trialRig) evidence() (evidence string) {
	r.new.State.View(func(s *fsm.State) {
		if b := s.Bot("b"); b.IsFailing(time.Now().UnixMilli()) {
			evidence = b.Trial.Failure.Evidence
		}
	})
	return evidence
}

// The runs of the tests.
var (
	answers   = story.Run{End: story.Done, Requests: []story.Request{{Answer: true, Status: 204}}}
	announces = story.Run{End: story.Done, Timers: []story.Timer{{Name: "botnode.answer/1.answer"}}}
	ignores   = story.Run{End: story.Done}
	hangs     = story.Run{End: story.Running}
	defers    = story.Run{End: story.Running, Requests: []story.Request{{Deferral: true, Status: 204}}}
	atLine12  = stack.Stack{{Function: "run", File: "work.js", Line: 12}}
	fails     = story.Run{End: story.Failed, Err: "TypeError: typo", Stack: atLine12}
	apologies = story.Run{
		End: story.Done, Requests: answers.Requests, Caught: []story.CaughtError{{Text: fails.Err, Stack: atLine12}},
	}
)

type trialStep = func(*trialRig)

func inOld(name string, run story.Run) trialStep {
	return func(r *trialRig) { r.use(r.old, name, run, 9) }
}

func inNew(name string, run story.Run, users ...discord.Snowflake) trialStep {
	return func(r *trialRig) { r.use(r.new, name, run, users...) }
}

func pass(d time.Duration) trialStep { return func(r *trialRig) { r.pass(d) } }

func TestVerdictOnNewCode(t *testing.T) {
	type steps = []trialStep
	worked := inOld("work", answers)
	threeFail := inNew("work", fails, 1, 2, 3)
	threeWait := inNew("work", hangs, 1, 2, 3)
	thirdIs := func(run story.Run) trialStep { return func(r *trialRig) { r.record(r.new, "work", run, 3) } }
	lastIs := func(run story.Run) trialStep { return func(r *trialRig) { r.record(r.old, "work", run, 9) } }
	failsAt := func(line int, text string) story.Run {
		return story.Run{End: story.Failed, Err: text, Stack: stack.Stack{{File: "a.js", Line: line, Throw: "a"}}}
	}
	const silence = "3 users have waited in vain for an answer to /work"
	for name, tc := range map[string]struct {
		before, during steps
		evidence       string // "" if the code passes
		seconds        int
	}{
		"nobody uses it":            {steps{worked}, nil, "", 0},
		"three users meet an error": {steps{worked}, steps{threeFail}, "in work at work.js:12", 11},
		"the bot apologises":        {steps{worked}, steps{inNew("work", apologies, 1, 2, 3)}, "work.js:12", 11},
		"it works for others":       {steps{worked}, steps{threeFail, inNew("work", answers, 4)}, "work.js:12", 11},
		"messages fail": {
			steps{inOld("", ignores)}, steps{inNew("", fails, 1, 2, 3)}, "MESSAGE_CREATE", 11,
		},
		"at the trial's end":    {steps{worked}, steps{pass(trialTime - 5*time.Second), threeFail}, "3 users", 306},
		"after the trial":       {steps{worked}, steps{pass(trialTime), threeFail}, "", 0},
		"two users keep trying": {steps{worked}, steps{inNew("work", fails, 1, 2, 1, 2, 1, 2)}, "", 0},
		"the command is new":    {steps{inOld("ping", answers)}, steps{threeFail}, "", 0},
		"it has never worked":   {steps{inOld("work", failsAt(1, "Error: other"))}, steps{threeFail}, "", 0},
		"the error is old":      {steps{worked, inOld("work", fails)}, steps{threeFail}, "", 0},
		"an outage meets both": {
			steps{worked}, steps{threeFail, pass(9 * time.Second), inOld("daily", fails)}, "", 0,
		},
		"one throw has three texts": {
			steps{worked},
			steps{
				inNew("work", failsAt(5, "Error: no axe"), 1), inNew("work", failsAt(5, "Error: no bow"), 2),
				inNew("work", failsAt(5, "Error: no hat"), 3),
			},
			"a.js:5", 11,
		},
		"an old throw has moved, and has a new text": {
			steps{worked, inOld("work", failsAt(1, "Error: no axe"))},
			steps{inNew("work", failsAt(5, "Error: no bow"), 1, 2, 3)}, "", 0,
		},

		"three users get no answer":   {steps{worked}, steps{threeWait}, silence, 15},
		"the command returns at once": {steps{worked}, steps{inNew("work", ignores, 1, 2, 3)}, silence, 15},
		"a deferral and nothing more": {steps{worked}, steps{inNew("work", defers, 1, 2, 3)}, silence, 40},
		"another command works":       {steps{worked}, steps{inNew("ping", answers, 9), threeWait}, silence, 15},
		"one user waits six times":    {steps{worked}, steps{inNew("work", hangs, 1, 1, 1, 1, 1, 1)}, "", 0},
		"messages need no answer":     {steps{inOld("", answers)}, steps{inNew("", ignores, 1, 2, 3)}, "", 0},
		"a restart has ended one wait": {
			steps{worked}, steps{threeWait, thirdIs(story.Run{End: story.Stopped})}, "", 0,
		},
		"an error is no silence": {steps{worked}, steps{threeWait, thirdIs(apologies)}, "", 0},
		"it is only slow": {
			steps{worked}, steps{threeWait, pass(13 * time.Second), thirdIs(answers)}, "", 0,
		},
		"the old code hung last": {steps{worked, inOld("work", hangs)}, steps{threeWait}, "", 0},
		"the old code hangs too": {
			steps{worked}, steps{threeWait, pass(time.Second), inOld("work", hangs)}, "", 0,
		},
		"it has answered since": {steps{inOld("work", hangs), worked}, steps{threeWait}, silence, 15},
		"an answer follows the listener's end": {
			steps{worked},
			steps{inNew("work", ignores, 1, 2, 3), thirdIs(story.Run{End: story.Late, Requests: answers.Requests})},
			"", 0,
		},
		"the answers are announced":      {steps{worked}, steps{inNew("work", announces, 1, 2, 3)}, "", 0},
		"the old code announced its own": {steps{inOld("work", announces)}, steps{threeFail}, "work.js:12", 11},
		"the old code was late, and followed up": {
			steps{inOld("work", hangs), lastIs(answers), lastIs(answers)}, steps{threeWait}, "", 0,
		},
		"the users are forgotten": {steps{worked}, steps{threeWait, func(r *trialRig) { r.new.Forget() }}, "", 0},
	} {
		for _, isWorker := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/worker=", isWorker), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r := newTrialRig(t, isWorker)
					for _, do := range tc.before {
						do(r)
						r.pass(10 * time.Second)
					}
					r.deploy()
					began := time.Now()
					for _, do := range tc.during {
						do(r)
					}
					for r.evidence() == "" && time.Since(began) < 2*trialTime {
						r.pass(time.Second)
					}
					got := r.evidence()
					seconds := int(time.Since(began).Seconds())
					isInTime := got == "" || seconds == tc.seconds
					if (got == "") != (tc.evidence == "") || !strings.Contains(got, tc.evidence) || !isInTime {
						t.Errorf("%q after %d s, want %q after %d s", got, seconds, tc.evidence, tc.seconds)
					}
				})
			})
		}
	}
}

func TestCodeFailsWhileItsUsersMeetTheError(t *testing.T) {
	for name, tc := range map[string]struct {
		trouble   story.Run
		then      []trialStep
		isFailing bool
	}{
		"after the trial":          {fails, []trialStep{pass(59 * time.Minute)}, true},
		"an hour without it":       {fails, []trialStep{pass(time.Hour)}, false},
		"it comes back":            {fails, []trialStep{pass(time.Hour), inNew("work", fails, 1)}, true},
		"it works for one user":    {fails, []trialStep{inNew("work", answers, 1)}, true},
		"a silent command answers": {hangs, []trialStep{inNew("work", answers, 1)}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newTrialRig(t, true)
			r.use(r.old, "work", answers, 9)
			r.deploy()
			r.use(r.new, "work", tc.trouble, 1, 2, 3)
			r.pass(20 * time.Second)
			hasFailed := r.evidence() != ""
			for _, do := range tc.then {
				do(r)
			}
			r.pass(time.Second)
			if got := r.evidence(); !hasFailed || (got != "") != tc.isFailing {
				t.Errorf("%s: has failed: %t; the evidence now: %q", name, hasFailed, got)
			}
		})
	}
}
