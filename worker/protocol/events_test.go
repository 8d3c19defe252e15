package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/link"
)

// runningEvents returns n events that are like e, and began at the time 0.
func runningEvents(n int, e Event) *openEvents {
	var o openEvents
	for i := range n {
		next := e
		next.Entry = &fsm.Entry{Pos: uint64(i + 1)}
		o.markRunning(&next, 0)
		o.add(&next)
	}
	return &o
}

func TestFewEventsRunBesideOneThatMayCrash(t *testing.T) {
	repeated := Event{Again: true}
	suspect := Event{Again: true, suspect: true}
	for name, tc := range map[string]struct {
		running *openEvents
		now     Time
		next    Event
		want    bool
	}{
		"a backlog with room":          {runningEvents(maxYoung-1, repeated), 0, repeated, true},
		"a full backlog":               {runningEvents(maxYoung, repeated), youngFor - 1, repeated, false},
		"a full backlog, after a time": {runningEvents(maxYoung, repeated), youngFor, repeated, true},
		"a new event after it":         {runningEvents(maxYoung, repeated), 0, Event{}, true},
		"a suspect after another":      {runningEvents(1, repeated), 0, suspect, false},
		"any event after a suspect":    {runningEvents(1, suspect), youngFor - 1, Event{}, false},
		"a suspect that takes long":    {runningEvents(1, suspect), youngFor, Event{}, true},
	} {
		if got := tc.running.mayBegin(tc.now, tc.next.Again, tc.next.suspect); got != tc.want {
			t.Errorf("%s: may begin: %t", name, got)
		}
	}
}

func TestOnlyARunningEventIsFinished(t *testing.T) {
	for name, tc := range map[string]struct {
		prepare func(*openEvents)
		want    bool
	}{
		"running": {func(*openEvents) {}, true},
		"refused": {func(o *openEvents) { _ = o.at(1).Refuse() }, false},
		"on a connection that has ended": {func(o *openEvents) {
			o.at(1).stream.over = true
			o.holdThoseOfEndedStreams()
		}, false},
	} {
		o := runningEvents(1, Event{stream: &Stream{}})
		tc.prepare(o)
		finished := o.finish(1, 0) != nil
		if isOpen := o.at(1) != nil; finished != tc.want || isOpen == tc.want {
			t.Errorf("%s: finished: %t, still open: %t", name, finished, isOpen)
		}
	}
}

func TestWhichEventsRunAgain(t *testing.T) {
	crash := shutdown{phase: halted, cause: causeFault, why: "exit status 1"}
	givenUp := shutdown{phase: halted, cause: causeGivenUp}
	for name, tc := range map[string]struct {
		stage    runStage
		shutdown shutdown
		setting  string
		onTrial  bool
		lastRun  bool
	}{
		"a crash interrupts it":            {runBegun, crash, "", false, false},
		"it waits for a user":              {runFinalAndReported, shutdown{}, "", false, true},
		"it has thrown, and goes on":       {runFinal, shutdown{}, "", false, false},
		"it has thrown, then a crash":      {runFinal, crash, "", false, true},
		"the same in a release on trial":   {runFinal, crash, "", true, false},
		"it outlasts a drain":              {runBegun, givenUp, "", false, true},
		"it hasn't begun in that drain":    {runUnreported, givenUp, "", false, false},
		"the owner wants no reruns":        {runBegun, crash, link.RerunsNever, false, true},
		"the owner wants all to run again": {runFinalAndReported, givenUp, link.RerunsAlways, false, false},
	} {
		events := runningEvents(1, Event{stream: &Stream{}, nextPing: 1, rerun: rerun{stage: tc.stage}})
		p := rerunPolicy{
			runsEventsOnce: tc.setting == link.RerunsNever, rerunsAlways: tc.setting == link.RerunsAlways,
			addonReportsRuns: true, rerunsCause: tc.onTrial, shutdown: &tc.shutdown,
		}
		lastRun := len(p.lastRuns(events)) == 1
		suspect := len(p.suspects(events, 0)) == 1
		if lastRun != tc.lastRun || suspect == lastRun {
			t.Errorf("%s: last run: %t, suspect: %t", name, lastRun, suspect)
		}
	}
}

func TestDrainWaitsForARunningEvent(t *testing.T) {
	const timeout = 30 * time.Second
	for name, tc := range map[string]struct {
		drain    drain // it began at 0
		stage    runStage
		begunAt  Time
		servesOn bool
		timedOut bool
	}{
		"a quick event":                  {drain{now: youngFor - 1}, runBegun, 0, false, false},
		"a slow event":                   {drain{now: youngFor}, runBegun, 0, true, false},
		"one that began in the drain":    {drain{now: longestPause}, runBegun, 1, false, false},
		"one that outlasts the drain":    {drain{now: timeout}, runBegun, 0, false, true},
		"one that began just before":     {drain{now: timeout}, runBegun, timeout - 1, false, false},
		"a question":                     {drain{now: youngFor}, runFinalAndReported, 0, true, false},
		"a question, in a hurried drain": {drain{now: youngFor, hurried: true}, runFinalAndReported, 0, false, false},
	} {
		d := tc.drain
		d.timeout = timeout
		d.events = runningEvents(1, Event{rerun: rerun{stage: tc.stage, waitsForUser: tc.stage >= runFinal}})
		d.events.all[0].begunAt = tc.begunAt
		servesOn := d.hasTimeLeft() && d.isDelayedBy(d.events.all[0])
		if servesOn != tc.servesOn || d.hasTimedOut() != tc.timedOut {
			t.Errorf("%s: serves on: %t, timed out: %t", name, servesOn, d.hasTimedOut())
		}
	}
}

func TestDrainGoesOnWhileAQueueIsWorkedOff(t *testing.T) {
	const timeout = 30 * time.Second
	for name, tc := range map[string]struct {
		now, begunAt, lastFinishedAt Time // the drain began at 0
		stage                        runStage
		timedOut                     bool
	}{
		"events keep ending":         {timeout + 9*time.Second, 1, timeout + 9*time.Second, runBegun, false},
		"no event ends any more":     {timeout + longestPause, 1, timeout, runBegun, true},
		"it has had its own timeout": {2 * timeout, 1, 2 * timeout, runBegun, true},
		"it began before the drain":  {timeout, 0, timeout, runBegun, true},
		"it waits for a user":        {timeout, 1, timeout, runFinalAndReported, true},
	} {
		events := runningEvents(2, Event{rerun: rerun{stage: tc.stage, waitsForUser: tc.stage >= runFinal}})
		events.finish(events.all[0].Pos, tc.lastFinishedAt)
		events.all[0].begunAt = tc.begunAt
		d := drain{events: events, now: tc.now, timeout: timeout}
		if d.hasTimedOut() != tc.timedOut {
			t.Errorf("%s: timed out: %t", name, d.hasTimedOut())
		}
		if d.isLeaving = true; !d.hasTimedOut() {
			t.Errorf("%s: the drain goes on under a supervisor that is stopping", name)
		}
	}
}

func TestConnectionsAreReadyWhenEachShardIs(t *testing.T) {
	const warmup = time.Second
	ready := Stream{withAddon: true, link: &addonLink{}}
	for name, tc := range map[string]struct {
		streams []Stream
		shards  int
		now     Time
		want    bool
	}{
		"no connection":            {nil, 0, time.Hour, false},
		"one of two shards":        {[]Stream{ready}, 2, time.Hour, false},
		"both shards":              {[]Stream{ready, ready}, 2, 0, true},
		"an add-on that is silent": {[]Stream{ready, {withAddon: true}}, 2, time.Hour, false},
		"no add-on, at first":      {[]Stream{{}}, 1, warmup - 1, false},
		"no add-on, later":         {[]Stream{{}}, 1, warmup, true},
	} {
		var c connections
		for shard, s := range tc.streams {
			s.shard = shard
			c.add(&s, tc.shards)
		}
		if got := c.allAreReady(tc.now, warmup); got != tc.want {
			t.Errorf("%s: ready: %t", name, got)
		}
	}
}

func TestCursorStages(t *testing.T) {
	var c cursor
	for _, step := range []struct {
		name  string
		do    func()
		stage cursorStage
		read  uint64
	}{
		{"at the start", func() {}, cursorUnset, 0},
		{"after IDENTIFY", func() { c.set(Origin{From: 5, Last: 9}) }, awaitingShards, 5},
		{"when the shards are ready", func() { c.startFollowing() }, following, 5},
		{"after a logout", c.unset, cursorUnset, 5},
	} {
		step.do()
		if c.stage != step.stage || c.read != step.read {
			t.Errorf("%s: %+v", step.name, c)
		}
	}
}

func TestMenusAreFoundByWhatAClickNames(t *testing.T) {
	var m menus
	m.noteWrite(menu{id: 10}, 1, 0)
	m.noteWrite(menu{id: 20}, 2, 0)
	m.noteWrite(menu{id: 30, modal: "form"}, 3, 0)
	from := func(source, parent discord.Snowflake) *Interaction {
		var in Interaction
		in.Source = source
		in.Parent = parent
		return &in
	}
	form := func(user discord.Snowflake) *Interaction {
		in := &Interaction{}
		in.Kind = origin.Modal
		in.User = user
		in.Name = "form"
		return in
	}
	for name, tc := range map[string]struct {
		in   *Interaction
		want uint64
	}{
		"no interaction":               {nil, 0},
		"another message":              {from(11, 0), 0},
		"the message":                  {from(10, 0), 1},
		"the answer to an interaction": {from(11, 20), 2},
		"the user's form":              {form(30), 3},
		"another user's form":          {form(31), 0},
	} {
		if got := m.lastWrite(tc.in); got != tc.want {
			t.Errorf("%s: write %d, want %d", name, got, tc.want)
		}
	}
	for i := range 2 * menusPerGeneration {
		m.noteWrite(menu{id: discord.Snowflake(100 + i)}, 4, 0)
	}
	if m.lastWrite(from(10, 0)) != 0 || m.lastWrite(from(100+menusPerGeneration, 0)) != 4 {
		t.Error("not the oldest menus were forgotten")
	}
}

func TestVoiceFollowsRequestsAndAnswers(t *testing.T) {
	const guild, bot = 1, 7
	request := func(payload string, sent bool) func(*voice) {
		return func(v *voice) { v.noteRequest(guild, []byte(payload), sent, 0) }
	}
	event := func(kind, raw string) func(*voice) {
		return func(v *voice) { v.noteEvent(&fsm.Entry{Type: kind, Guild: guild, Raw: []byte(raw)}, bot, 0) }
	}
	join := request(`{"channel_id":"2"}`, true)
	accepted := event(discord.EventVoiceServerUpdate, `{}`)
	leaves := func(user string) func(*voice) {
		return event(discord.EventVoiceStateUpdate, `{"user_id":"`+user+`","channel_id":null}`)
	}
	for name, tc := range map[string]struct {
		steps []func(*voice)
		now   Time
		want  bool
	}{
		"asked":                 {[]func(*voice){join}, joinWait - 1, true},
		"never answered":        {[]func(*voice){join}, joinWait, false},
		"put off":               {[]func(*voice){request(`{"channel_id":"2"}`, false)}, 0, false},
		"accepted":              {[]func(*voice){join, accepted}, time.Hour, true},
		"another copy's answer": {[]func(*voice){accepted}, 0, false},
		"the bot has left":      {[]func(*voice){join, accepted, leaves("7")}, 0, false},
		"a user has left":       {[]func(*voice){join, accepted, leaves("8")}, 0, true},
		"it moves":              {[]func(*voice){join, accepted, join, leaves("7")}, 0, true},
		"it was kicked":         {[]func(*voice){join, accepted, event(discord.EventGuildDelete, `{}`)}, 0, false},
		"an outage": {
			[]func(*voice){join, accepted, event(discord.EventGuildDelete, `{"unavailable":true}`)}, 0, true,
		},
	} {
		var v voice
		for _, step := range tc.steps {
			step(&v)
		}
		if got := v.isIn(guild, tc.now); got != tc.want {
			t.Errorf("%s: in the channel: %t", name, got)
		}
	}
}

// beginWaitingListeners has twelve commands a second begin, which don't end. The add-on reports op for each, if any.
func beginWaitingListeners(reruns, op string, total int) *program {
	p := newOutage(link.Settings{Reruns: reruns}).login(link.Message{}, time.Hour)
	p.tick = 250 * ms
	for range total / 100 {
		begun := len(p.ends)
		for range 100 {
			p.say()
		}
		p.pass(8 * time.Second)
		for _, run := range p.ends[begun:] {
			p.copy.Handle(nil, link.Message{Op: op, Event: run.pos})
		}
	}
	return p
}

func TestListenersThatWaitHoldNothingUp(t *testing.T) {
	const sleeps = ""
	for _, tc := range []struct{ reruns, op string }{
		{link.RerunsNever, link.OpBegan},
		{link.RerunsCrash, link.OpFinal},
		{link.RerunsCrash, sleeps},
		{link.RerunsAlways, link.OpFinal},
	} {
		const total = maxOpen + 400
		p := beginWaitingListeners(tc.reruns, tc.op, total)
		if len(p.began) != total || len(p.worker().Open) > maxOpen {
			t.Errorf("%v: %d events have begun, and %d are reported", tc, len(p.began), len(p.worker().Open))
		}
		p.tick = time.Minute
		p.pass(time.Hour)
		if events := &p.copy.events; len(events.all) != 0 || events.unlisted != 0 {
			t.Errorf("%v: at the end %d events are open, %d unlisted", tc, len(events.all), events.unlisted)
		}
	}
}

func TestCrashRunsNoUnlistedEventAgain(t *testing.T) {
	const total = maxOpen + 400
	const listed = total - maxOpen + 200 // the last two hundreds of maxOpen were younger than rerunsKeptFor
	for reruns, wantAgain := range map[string]int{link.RerunsNever: 0, link.RerunsCrash: listed} {
		p := beginWaitingListeners(reruns, link.OpBegan, total)
		p.exit(p.copy)
		p.run(time.Second)
		interrupted := int(p.stopping.Ending.Interrupted)
		p.login(link.Message{}, 0).pass(time.Second)
		if again := len(p.began) - total; again != wantAgain || interrupted != total-again {
			t.Errorf("reruns %s: %d events run again, and %d count as interrupted", reruns, again, interrupted)
		}
	}
}
