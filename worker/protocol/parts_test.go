package protocol

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// These are the tests of the small parts of a copy and of a supervisor, each without the others.

func TestStatusRemembersTheTakeover(t *testing.T) {
	s := status{state: fsm.CopyStarting}
	for _, step := range []struct {
		now      Time
		state    fsm.CopyState
		tookOver bool
		want     status
	}{
		{1, fsm.CopyStarting, false, status{state: fsm.CopyStarting}},
		{2, fsm.CopyReady, false, status{state: fsm.CopyReady, since: 2}},
		{3, fsm.CopyActive, true, status{fsm.CopyActive, 3, true, 3, 30}},
		{4, fsm.CopyActive, false, status{fsm.CopyActive, 3, true, 3, 30}},
		{5, fsm.CopyDraining, false, status{fsm.CopyDraining, 5, true, 3, 30}},
	} {
		tookOver := s.update(&fsm.Copy{State: step.state}, uint64(10*step.now), step.now)
		if tookOver != step.tookOver || s != step.want {
			t.Errorf("at %d: took over %t with %+v, want %t with %+v", step.now, tookOver, s, step.tookOver, step.want)
		}
	}
	if !s.cameBeforeTakeover(30) || s.cameBeforeTakeover(31) {
		t.Error("the take-over isn't between the events 30 and 31")
	}
}

func TestShutdownKeepsItsFirstCause(t *testing.T) {
	for name, tc := range map[string]struct {
		cause             stopCause
		why               string
		unplanned, blamed bool
	}{
		"a restart":              {causePlanned, "", false, false},
		"a crash":                {causeFault, "exit status 1", true, true},
		"a lost supervisor":      {causeOutside, "lost", true, false},
		"a drain that timed out": {causeGivenUp, "", false, false},
	} {
		var s shutdown
		if !s.begin(tc.cause, tc.why) || s.begin(causeRemoved, whyRemoved) {
			t.Errorf("%s: not only the first cause is accepted", name)
		}
		kept := s.phase == halted && s.cause == tc.cause
		if !kept || s.isUnplanned() != tc.unplanned || s.blamesProgram() != tc.blamed {
			t.Errorf("%s: %+v is unplanned: %t, blames the program: %t", name, s, s.isUnplanned(), s.blamesProgram())
		}
	}
}

func TestProcessesExplainAnEndWithoutContact(t *testing.T) {
	for name, tc := range map[string]struct {
		contact bool
		said    string
		cause   stopCause
		want    string
	}{
		"after contact":     {true, "exit status 1", causeFault, "exit status 1"},
		"before contact":    {false, "exit status 1", causeFault, "exit status 1 (before the program connected"},
		"another library":   {false, "close 4004", causeFault, "close 4004 (the program must use BOTNODE_WORKER_URL"},
		"a refused token":   {false, "TokenInvalid", causeFault, "TokenInvalid (botnode's add-on didn't load"},
		"a lost supervisor": {false, "lost", causeOutside, "lost"},
		"discord.py": {
			false, "Improper token", causeFault, "Improper token (botnode's add-on didn't load: keep PYTHONPATH",
		},
		"hikari": {false, "hikari.errors: 401", causeFault, "hikari.errors: 401 (the program must use BOTNODE_"},
		"an unknown library": {
			false, "401", causeFault, "401 (discord.js needs its NODE_OPTIONS, discord.py its PYTHONPATH; other",
		},
	} {
		var p processes
		if tc.contact {
			p.noteContact()
		}
		p.noteExit(exit{description: tc.said}, tc.cause)
		p.noteContact() // a request may still be on its way
		got := p.exit.description
		if !p.haveEnded() || !strings.HasPrefix(got, tc.want) || (got == tc.said) != (tc.want == tc.said) {
			t.Errorf("%s: ended %t with %q, want %q", name, p.haveEnded(), got, tc.want)
		}
	}
}

func TestLoginSaysWhenAProgramMayEnd(t *testing.T) {
	for name, tc := range map[string]struct {
		logOut, byEvent, servedLong, want bool
	}{
		"still logged in":             {false, false, true, false},
		"right after its start":       {true, false, false, false},
		"after it has served":         {true, false, true, true},
		"a restart command, at once":  {true, true, false, true},
		"a restart command, later on": {true, true, true, true},
	} {
		var l login
		l.noteClose(0)
		if tc.logOut {
			l.logOut(tc.byEvent)
		}
		if l.mayEnd(tc.servedLong) != tc.want || l.hasUnexplainedClose() == tc.logOut {
			t.Errorf("%s: %+v may end: %t", name, l, l.mayEnd(tc.servedLong))
		}
	}
}

func TestProbeSteps(t *testing.T) {
	for name, tc := range map[string]struct {
		waited                 time.Duration
		answered, foundBlocked bool
		want                   probeStep
	}{
		"just answered":        {beatEvery - 1, true, false, probeWait},
		"answered":             {beatEvery, true, false, probeMaySendPing},
		"answered at last":     {time.Hour, true, true, probeMaySendPing},
		"not overdue yet":      {blockedAfter - 1, false, false, probeWait},
		"overdue":              {blockedAfter, false, false, probeReportBlocked},
		"reported only once":   {hungAfter - 1, false, true, probeWait},
		"blocked for too long": {hungAfter, false, true, probeGiveUp},
	} {
		p := probe{sentAt: time.Minute, foundBlocked: tc.foundBlocked}
		if got := p.next(time.Minute+tc.waited, tc.answered, hungAfter); got != tc.want {
			t.Errorf("%s: step %d, want %d", name, got, tc.want)
		}
	}
}

func TestStartupDeadline(t *testing.T) {
	usual := link.Settings{StartTimeoutMS: 60_000, LoadTimeoutMS: 30_000}
	for name, tc := range map[string]struct {
		settings link.Settings
		after    time.Duration
		loggedIn bool
		want     bool
	}{
		"in time":              {usual, time.Minute - 1, false, false},
		"never logged in":      {usual, time.Minute, false, true},
		"loading":              {usual, 90*time.Second - 1, true, false},
		"loading for too long": {usual, 90 * time.Second, true, true},
		"no timeout":           {link.Settings{}, time.Hour, false, false},
	} {
		s := startup{beganAt: time.Hour}
		if got := s.isOverdue(time.Hour+tc.after, &tc.settings, tc.loggedIn); got != tc.want {
			t.Errorf("%s: overdue: %t", name, got)
		}
	}
}

func TestHandoverWaitsForThePause(t *testing.T) {
	for name, tc := range map[string]struct {
		paused, confirmed bool
		after             time.Duration
		want              bool
	}{
		"not asked":       {false, true, time.Hour, false},
		"confirmed":       {true, true, 0, true},
		"not confirmed":   {true, false, pauseWait - 1, false},
		"never confirmed": {true, false, pauseWait, true},
	} {
		var h handover
		h.set(tc.paused, time.Minute)
		h.set(tc.paused, time.Minute+tc.after) // each step repeats it
		if got := h.isDone(tc.confirmed, time.Minute+tc.after); got != tc.want {
			t.Errorf("%s: done: %t", name, got)
		}
	}
}

func TestLingeringOutlastsTheGapInAConversation(t *testing.T) {
	begin := func(l *lingering) { l.begin(7) }
	ask := func(l *lingering) { l.noteOpen("1 timer", 0) }
	for name, tc := range map[string]struct {
		do                    []func(*lingering)
		now                   Time
		lingers, begun, stays bool
	}{
		"serving":        {nil, 0, false, false, false},
		"nothing open":   {[]func(*lingering){begin}, 0, true, true, false},
		"in a gap":       {[]func(*lingering){begin, ask}, conversationGap - 1, true, true, true},
		"after the gap":  {[]func(*lingering){begin, ask}, conversationGap, true, true, false},
		"told to finish": {[]func(*lingering){begin, ask, (*lingering).end}, 0, false, true, false},
	} {
		var l lingering
		for _, do := range tc.do {
			do(&l)
		}
		if l.isLingering() != tc.lingers || l.hasBegun() != tc.begun || l.recentlyHadConversation(tc.now) != tc.stays {
			t.Errorf("%s: %+v", name, l)
		}
	}
}

func TestQuietWaitSaysWhatItWaitsFor(t *testing.T) {
	for name, tc := range map[string]struct {
		now         Time
		voiceGuilds int
		want        string
	}{
		"a recent click":     {QuietAfter - 1, 0, "a menu, form or question was used in the last 30s"},
		"a quiet moment":     {QuietAfter, 0, ""},
		"music":              {QuietAfter, 2, "the bot is in 2 voice channels"},
		"music for too long": {time.Minute, 2, ""},
	} {
		w := quietWait{inUseUntil: QuietAfter}
		w.begin(1, 0, time.Minute)
		w.begin(1, tc.now, time.Minute) // each step repeats it
		if got := w.waitsFor(&Host{at: Moment{Now: tc.now}}, tc.voiceGuilds); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}

func TestFindingsKeepTheFirstOfEachKind(t *testing.T) {
	finding := func(kind, what string) link.Message { return link.Message{Op: link.OpFinding, Kind: kind, What: what} }
	for name, tc := range map[string]struct {
		messages        []link.Message
		warnsOfDatabase bool
		want            fsm.Findings
	}{
		"two files": {
			[]link.Message{finding(link.FindingStateFile, "a"), finding(link.FindingStateFile, "b")},
			false, fsm.Findings{StateFile: "a"},
		},
		"a job":                {[]link.Message{{Op: link.OpHazard, Why: "j"}}, false, fsm.Findings{Job: "j"}},
		"a standby's database": {[]link.Message{finding(link.FindingDatabase, "d")}, true, fsm.Findings{Database: "d"}},
		"any other database":   {[]link.Message{finding(link.FindingDatabase, "d")}, false, fsm.Findings{}},
	} {
		var f findings
		for _, m := range tc.messages {
			f.add(m, tc.warnsOfDatabase)
		}
		if f.found != tc.want {
			t.Errorf("%s: %+v, want %+v", name, f.found, tc.want)
		}
	}
}

func TestDatabaseDrawsAWarningOnlyInAWaitingStandbyWithState(t *testing.T) {
	for name, tc := range map[string]struct {
		standby, hasServed bool
		settings           link.Settings
		want               bool
	}{
		"a waiting standby":             {standby: true, want: true},
		"no standby":                    {},
		"a standby that has taken over": {standby: true, hasServed: true},
		"a stateless standby":           {standby: true, settings: link.Settings{StandbyStateless: true}},
		"a standby with an overlap":     {standby: true, settings: link.Settings{Overlap: true}},
	} {
		c := WorkerCopy{Standby: tc.standby, settings: tc.settings}
		c.status.hasServed = tc.hasServed
		if got := c.warnsOfDatabase(); got != tc.want {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

func TestPartsLeaveRoomForThoseThatServe(t *testing.T) {
	part, err := fsm.NewShardList([]int{0}, 4)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		atOnce            int
		serves, hasLoaded bool
		after             time.Duration
		want              bool
	}{
		"one is loading":    {1, true, false, time.Second, false},
		"it has loaded":     {1, true, true, time.Second, true},
		"it takes too long": {1, true, false, longestCodeLoad, true},
		"there are cores":   {2, true, false, time.Second, true},
		"nothing serves":    {1, false, false, time.Second, true},
		"an older version":  {0, true, false, time.Second, true},
	} {
		s := &Supervisor{host: &Host{at: Moment{Now: tc.after}}, settings: link.Settings{StartsAtOnce: tc.atOnce}}
		older, newer := &WorkerCopy{}, &WorkerCopy{}
		older.setShards(part)
		older.NoteLogin()
		if tc.serves {
			older.status.state = fsm.CopyActive
		}
		if tc.hasLoaded {
			newer.NoteLogin()
		}
		s.copies = []*WorkerCopy{older, newer}
		if got := s.hasRoomForAStart(); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestBackoffStartsOver(t *testing.T) {
	for name, tc := range map[string]struct {
		between func(*backoff)
		after   time.Duration
		want    time.Duration
	}{
		"not by itself":        {func(*backoff) {}, time.Second, 2 * firstBackoff},
		"after a long time":    {func(*backoff) {}, time.Hour, firstBackoff},
		"after a healthy copy": {(*backoff).noteHealthyCopy, time.Second, firstBackoff},
		"after a restart": {
			func(b *backoff) { b.noteOperator(operatorActions{version: 1}) }, time.Second, firstBackoff,
		},
	} {
		var b backoff
		b.noteFailure(0)
		tc.between(&b)
		b.noteFailure(tc.after)
		if got := b.nextOfferAt - tc.after; got != tc.want {
			t.Errorf("%s: the next offer waits %v, want %v", name, got, tc.want)
		}
	}
}

// sentOps returns the ops of the messages that a host has been told to send since the last call.
func sentOps(h *Host) (ops []string) {
	for _, a := range h.Actions() {
		ops = append(ops, a.(Send).Message.Op)
	}
	return ops
}

func TestAddonsPauseOnce(t *testing.T) {
	h := &Host{}
	var a addons
	a.add("new", link.Message{Process: "main"})
	a.add("old", link.Message{})
	for i, step := range []struct {
		paused, confirms bool
		sent             []string
		allHavePaused    bool
	}{
		{false, false, nil, false},
		{true, false, []string{link.OpPause}, false},
		{false, false, []string{link.OpResume}, false},
		{true, true, []string{link.OpPause}, false}, // this confirms the first pause only
		{true, true, nil, true},
	} {
		a.setPaused(h, step.paused)
		if step.confirms {
			a.link("new").unansweredPauses--
		}
		if got := sentOps(h); !slices.Equal(got, step.sent) || a.allHavePaused() != step.allHavePaused {
			t.Errorf("step %d: sent %v; all have paused: %t", i, got, a.allHavePaused())
		}
	}
}

func TestAddonsChooseHowEventsAreTracked(t *testing.T) {
	for name, tc := range map[string]struct {
		hellos         []link.Message
		events, begins bool
	}{
		"no add-on":              {nil, false, false},
		"an unsupported library": {[]link.Message{{Lacks: "emit", Confirms: true}}, false, false},
		"an old add-on":          {[]link.Message{{}}, true, false},
		"a current add-on":       {[]link.Message{{Confirms: true}}, true, true},
	} {
		var a addons
		for _, hello := range tc.hellos {
			a.add(nil, hello)
		}
		a.chooseTracking()
		if a.reportEvents() != tc.events || a.reportBeginsAndLogouts() != tc.begins {
			t.Errorf("%s: %+v", name, a)
		}
	}
}

func TestReportsAreLazyUnlessAwaited(t *testing.T) {
	for name, tc := range map[string]struct {
		reports reports
		at      Time // of the report; below 0 for none
		lazy    bool
	}{
		"nothing new":                 {reports{}, -1, false},
		"progress":                    {reports{progressChanged: true}, ackAfter, true},
		"awaited progress":            {reports{progressIsAwaited: true}, 0, false},
		"while a report is under way": {reports{progressChanged: true, lazyAck: &Call{}}, -1, false},
		"before its state commits":    {reports{progressIsAwaited: true, stateCall: &Call{}}, -1, false},
		"after a failed report":       {reports{urgentAck: &Call{state: callFailed}}, ackAfter, true},
	} {
		h := &Host{}
		at := Time(-1)
		lazy := false
		for ; h.at.Now < time.Second; h.at.Now += ms {
			tc.reports.send(h, func() *fsm.Ack { return &fsm.Ack{} })
			for _, a := range h.Actions() {
				at = h.at.Now
				lazy = a.(Propose).Lazy
			}
		}
		if at != tc.at || lazy != tc.lazy {
			t.Errorf("%s: the last report is at %v, lazy: %t; want %v, %t", name, at, lazy, tc.at, tc.lazy)
		}
	}
}
