package protocol

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

const ms = time.Millisecond

// beginnings returns when the events have begun, counted from the first, without the add-on's own time and
// the clock's tolerance.
func (r *rig) beginnings() (all []Time) {
	for _, at := range r.began {
		all = append(all, (at - r.began[0]).Round(50*ms))
	}
	return all
}

func TestBacklogIsPaced(t *testing.T) {
	for name, tc := range map[string]struct {
		pace     bool
		apart    time.Duration
		work     time.Duration
		replayed bool // the node was away, and reads them in one burst
		want     []Time
	}{
		"one after the other":       {true, time.Second, 200 * ms, false, []Time{0, 200 * ms, 400 * ms}},
		"also in Discord's replay":  {true, time.Second, 200 * ms, true, []Time{0, 200 * ms, 400 * ms}},
		"as far apart as they came": {true, time.Second, 1100 * ms, false, []Time{0, 1000 * ms, 2000 * ms}},
		"five seconds at most":      {true, time.Minute, time.Minute, false, []Time{0, 5000 * ms, 10_000 * ms}},
		"faster beside two others": {
			true, 1150 * ms, time.Minute, false, []Time{0, 1150 * ms, 1700 * ms, 2100 * ms},
		},
		"ignored events":           {true, time.Second, 0, false, []Time{0, 0, 0}},
		"those that came together": {true, 4 * ms, time.Minute, false, []Time{0, 0, 0}},
		"switched off":             {false, time.Second, 200 * ms, false, []Time{0, 0, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: tc.pace, StartTimeoutMS: time.Hour.Milliseconds()})
			first := r.now
			for range tc.want {
				if !tc.replayed {
					r.say()
				}
				r.run(tc.apart)
			}
			p := r.login(link.Message{}, tc.work)
			for i := range tc.want {
				if tc.replayed {
					r.commit(discord.EventMessageCreate, first+Time(i)*tc.apart)
				}
			}
			p.pass(11 * time.Second)
			if got := r.beginnings(); !slices.Equal(got, tc.want) {
				t.Errorf("the events begin at %v, want %v", got, tc.want)
			}
		})
	}
}

// A reaction has no time of its own. If it counted as new, each one in a replay would wait for all work to end.
func TestReactionInAReplayKeepsItsPlace(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	sent := r.now
	r.run(10 * time.Second)
	p := r.login(link.Message{}, time.Minute)
	r.commit(discord.EventMessageCreate, sent)
	r.commit(discord.EventMessageReactionAdd, sent+50*ms)
	r.commit(discord.EventMessageCreate, sent+speedUp*100*ms) // two are at work by then
	p.pass(2 * time.Second)
	if got, want := r.beginnings(), []Time{0, 0, 100 * ms}; !slices.Equal(got, want) {
		t.Errorf("the events begin at %v, want %v", got, want)
	}
}

func TestEventsInTimeAreNotPaced(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	p := r.login(link.Message{}, time.Minute)
	p.pass(time.Second)
	r.commit(discord.EventMessageCreate, r.now-150*ms) // they are of one batch
	r.commit(discord.EventMessageCreate, r.now-50*ms)
	p.pass(time.Second)
	if got := r.beginnings(); !slices.Equal(got, []Time{0, 0}) || len(p.paced) > 0 {
		t.Errorf("the events begin at %v, and %d are paced", got, len(p.paced))
	}
}

// Users go on during the catch-up.
func TestBacklogIsCaughtUpWith(t *testing.T) {
	always := func(work time.Duration) func(int) time.Duration { return func(int) time.Duration { return work } }
	oneToThreeSeconds := func(n int) time.Duration { return time.Second + time.Duration(n*719%2000)*ms }
	for name, tc := range map[string]struct {
		outage, every time.Duration
		work          func(n int) time.Duration
		within        time.Duration
		mostAtOnce    int // 0 for any number
	}{
		"tickets":                  {30 * time.Second, 3 * time.Second, always(2 * time.Second), 66 * time.Second, 1},
		"quick commands":           {30 * time.Second, 500 * ms, always(100 * ms), 12 * time.Second, 1},
		"a busy bot":               {30 * time.Second, 50 * ms, oneToThreeSeconds, 16 * time.Second, 0},
		"many events":              {5 * time.Second, 5 * ms, always(100 * ms), 3 * time.Second, 0},
		"one is always at work":    {10 * time.Second, time.Second, always(1500 * ms), 57 * time.Second, 0},
		"ten minutes":              {10 * time.Minute, 250 * ms, always(2 * time.Second), 5 * time.Minute, 0},
		"an hour of a slower chat": {time.Hour, 2 * time.Second, always(2 * time.Second), 9 * time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: true, Reruns: link.RerunsNever})
			said := int(tc.outage / tc.every)
			for range said {
				r.say()
				r.now += tc.every
			}
			r.run(0)
			p := r.login(link.Message{}, 0)
			p.workOf = tc.work
			p.tick = min(tc.every/10, max(15*ms, tc.outage/10_000))
			back := r.now
			for len(r.began) < said && r.now-back <= tc.within {
				r.say()
				said++
				p.pass(tc.every)
			}
			if len(r.began) < said {
				t.Errorf("after %v, %d events still wait", r.now-back, said-len(r.began))
			}
			if tc.mostAtOnce > 0 && p.mostAtOnce > tc.mostAtOnce {
				t.Errorf("%d commands have run at once", p.mostAtOnce)
			}
			t.Logf("caught up after %v", r.now-back)
			p.pass(2 * longestWork)
			if p.copy.delivery.pace.isCatchingUp() {
				t.Error("the catch-up doesn't end")
			}
		})
	}
}

// The bot gets a question every 2.5 s, and needs 6 s for each.
func TestNewQuestionsOfAChatBotWaitBriefly(t *testing.T) {
	const every, outage = 2500 * ms, 4 * time.Second
	r := newOutage(link.Settings{Replay: link.ReplayAll, Pace: true})
	asked := []Time{r.now, r.now + every}
	r.commitAll(memberChats)
	r.run(every)
	r.commitAll(memberChats)
	r.run(outage - every)
	p := r.login(link.Message{}, 6*time.Second)
	p.tick = 20 * ms
	for range 24 {
		p.pass(asked[len(asked)-1] + every - r.now)
		asked = append(asked, r.now)
		r.commitAll(memberChats)
	}
	p.pass(outage)
	if len(r.began) != len(asked) {
		t.Fatalf("%d of %d questions have begun", len(r.began), len(asked))
	}
	for i := 2; i < len(asked); i++ {
		if waited := r.began[i] - asked[i]; waited > 3*time.Second {
			t.Errorf("question %d has waited %v", i, waited)
		}
	}
}

// Each command takes 6.7 s, so those that come 5 s apart overlap.
func TestCommandsThatOverlapLateSpeedTheReplayUp(t *testing.T) {
	const outage = 30 * time.Second
	r := newOutage(link.Settings{Pace: true})
	said := 0
	for end := r.now + outage; r.now < end; said++ {
		r.say()
		r.run(5 * time.Second)
	}
	p := r.login(link.Message{}, 6700*ms)
	p.tick = 50 * ms
	for back := r.now; len(r.began) < said; said++ {
		if r.now-back >= outage {
			t.Fatalf("the bot is still behind; the events have begun at %v", r.beginnings())
		}
		r.say()
		p.pass(5 * time.Second)
	}
}

// The second question begins late, as when the first has blocked the program. The bot is never idle after that.
func TestOneLateBeginningDoesNotSlowTheWholeReplay(t *testing.T) {
	const every, outage, stall = 2500 * ms, 30 * time.Second, 3500 * ms
	r := newOutage(link.Settings{Pace: true})
	said := 0
	for end := r.now + outage; r.now < end; said++ {
		r.say()
		r.run(every)
	}
	back := r.now
	p := r.login(link.Message{}, 6*time.Second)
	p.tick = 50 * ms
	r.now += stall
	for ; len(r.began) < said; said++ {
		if r.now-back >= outage {
			t.Fatalf("the bot is still behind; the events have begun at %v", r.beginnings())
		}
		r.say()
		p.pass(every)
	}
}

// The slow command would have ended before the first ticket was opened.
func TestSlowCommandDoesNotMakeLaterOnesOverlap(t *testing.T) {
	const slowWork, ticketWork = 8 * time.Second, 2 * time.Second
	r := newOutage(link.Settings{Pace: true})
	for _, gap := range []time.Duration{slowWork + time.Second, 3 * time.Second, time.Second} {
		r.say()
		r.run(gap)
	}
	p := r.login(link.Message{}, slowWork)
	p.workOf = func(n int) time.Duration {
		if n == 1 {
			return slowWork
		}
		return ticketWork
	}
	p.tick = 50 * ms
	p.pass(slowWork)
	if got := r.beginnings(); len(got) != 3 || got[2]-got[1] < ticketWork {
		t.Errorf("the events begin at %v", got)
	}
}

// A ticket takes 2 s, and one is opened every 3 s. The bot also spends 30 ms on each of ten messages a second.
func TestChatBesideCommandsDoesNotMakeThemOverlap(t *testing.T) {
	const ticketEvery, ticketWork = 30, 2 * time.Second
	r := newOutage(link.Settings{Pace: true, Reruns: link.RerunsNever})
	for range 3 * ticketEvery {
		r.say()
		r.run(100 * ms)
	}
	p := r.login(link.Message{Busy: true}, ticketWork)
	p.workOf = func(n int) time.Duration {
		if n%ticketEvery == 1 {
			return ticketWork
		}
		return 30 * ms
	}
	p.tick = 10 * ms
	p.pass(9 * time.Second)
	for i := ticketEvery; i < 3*ticketEvery; i += ticketEvery {
		if apart := r.began[i] - r.began[i-ticketEvery]; apart < ticketWork {
			t.Errorf("two tickets have begun %v apart", apart)
		}
	}
}

// Under a plain supervisor, a program that has been busy gets what has piled up as fast as it can read.
func TestEventsThatWaitForTheProgramAreNotPaced(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, Reruns: link.RerunsNever})
	p := r.login(link.Message{}, time.Minute)
	r.say()
	p.pass(0)
	r.run(3 * time.Second) // the program answers no ping
	for range 10 {
		r.say()
		r.run(time.Second)
	}
	if len(r.began) != 1 {
		t.Fatalf("%d events have begun while the program was blocked", len(r.began))
	}
	p.pass(time.Second)
	if len(r.began) != 11 || len(p.paced) > 0 {
		t.Errorf("the events begin at %v, and %d are paced", r.beginnings(), len(p.paced))
	}
}

func TestOverloadedProgramIsKeptAFewEventsAhead(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, Reruns: link.RerunsNever})
	r.addonConfirms = true
	p := r.login(link.Message{}, time.Minute)
	p.copy.delivery.noteOverload()
	for range 100 {
		r.say()
	}
	p.pass(500 * ms)
	if len(r.began) != mostUnbegun {
		t.Fatalf("the program was sent %d events before it has begun one", len(r.began))
	}
	p.copy.Handle(nil, link.Message{Op: link.OpBegan, Event: p.ends[0].pos})
	asksForStep := slices.Contains(r.Actions(), Action(StepSoon{}))
	p.pass(500 * ms)
	if len(r.began) != mostUnbegun+1 || !asksForStep {
		t.Errorf("it was sent %d events after it has begun one; at once: %t", len(r.began), asksForStep)
	}
}

func TestAutocompletionOvertakesTheBacklog(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, LoadTimeoutMS: 30_000})
	autocomplete := func() {
		r.commitWith(discord.EventInteractionCreate, r.now, fmt.Sprintf(`"type":4,"token":"t%d",`, r.seq))
	}
	for range 3 {
		autocomplete() // it expires
		r.say()
		r.run(3 * time.Second)
	}
	p := r.login(link.Message{Busy: true}, 2*time.Second)
	autocomplete()
	p.pass(time.Second)
	if len(p.got) > 0 {
		t.Fatalf("while it loads, the program has got %v", p.got)
	}
	p.sendReady(link.Message{})
	autocomplete()
	p.pass(10 * ms)
	if p.got[discord.EventInteractionCreate] != 2 || p.got[discord.EventMessageCreate] != 1 {
		t.Fatalf("the program has got %v", p.got)
	}
	p.pass(time.Minute)
	if p.got[discord.EventInteractionCreate] != 2 || r.skipped != 3 || r.worker().Read != p.copy.cursor.read {
		t.Errorf("the program has got %v, and %d are counted as too old", p.got, r.skipped)
	}
}

func TestAutocompletionThatWasSentAheadDoesNotRunAfterAKill(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, Reruns: link.RerunsNever})
	for range 2 {
		r.say()
		r.run(3 * time.Second)
	}
	first := r.login(link.Message{}, time.Minute)
	r.commitWith(discord.EventInteractionCreate, r.now, `"type":4,"token":"t",`)
	first.pass(10 * ms)
	r.exit(first.copy)
	r.run(time.Second)
	second := r.login(link.Message{}, 0)
	second.pass(time.Second)
	const completion, message = discord.EventInteractionCreate, discord.EventMessageCreate
	if first.got[completion] != 1 || second.got[completion] != 0 || second.got[message] != 1 {
		t.Errorf("the first process has got %v, and the second %v", first.got, second.got)
	}
	if !r.worker().Finished(3) || r.skipped != 0 {
		t.Errorf("the progress is %+v, and %d are counted as too old", r.worker().Progress, r.skipped)
	}
}

// paceEntries returns when each entry of a backlog begins, if none of them ever runs out of work.
func paceEntries(outage time.Duration, entries func(firstSentAt int64) []*fsm.Entry) (began []time.Duration) {
	r := newOutage(link.Settings{Pace: true})
	first := r.wall()
	r.run(outage)
	c := r.login(link.Message{}, time.Minute).copy
	back := r.now
	for _, entry := range entries(first) {
		e := &Event{Entry: entry, stream: &Stream{}}
		r.at.Now = r.now
		for !c.delivery.isDueInPace(e) {
			r.now += ms
			r.at.Now, r.at.Wall = r.now, r.wall()
		}
		c.delivery.beginPaced(e)
		began = append(began, r.now-back)
	}
	return began
}

func messageOfShard(shard uint32, sentAt, readAt int64) *fsm.Entry {
	id := (sentAt - discord.Snowflake(0).Time().UnixMilli()) << 22
	raw := fmt.Appendf(nil, `{"id":"%d"}`, id)
	return &fsm.Entry{Type: discord.EventMessageCreate, Shard: fsm.ShardKey{Index: shard}, At: readAt, Raw: raw}
}

// The journal has the events of a shard that lagged between the newer events of another shard.
func TestLaggingShardDoesNotSlowTheCatchUp(t *testing.T) {
	const outage, everyMS, lagMS = 10 * time.Second, 100, 1500
	began := paceEntries(outage, func(first int64) (entries []*fsm.Entry) {
		for at := first; at < first+outage.Milliseconds(); at += everyMS {
			typing := &fsm.Entry{Type: discord.EventTypingStart, At: at}
			entries = append(entries, messageOfShard(1, at-lagMS, at), typing, messageOfShard(0, at, at))
		}
		return entries
	})
	took, limit := began[len(began)-1], (outage+lagMS*ms)/2
	if took < outage/speedUp || took > limit {
		t.Errorf("the backlog took %v, want a third of the outage and at most %v", took, limit)
	}
}

// One shard's replay has reached the end of the outage, and that of another one follows.
func TestCommandsOfALaterShardStayApart(t *testing.T) {
	began := paceEntries(10*time.Second, func(first int64) []*fsm.Entry {
		back := first + 10_000
		return []*fsm.Entry{
			messageOfShard(0, first, back), messageOfShard(0, first+4900, back), messageOfShard(0, first+9800, back),
			messageOfShard(1, first, back), messageOfShard(1, first+400, back),
		}
	})
	if apart := began[4] - began[3]; apart < 400*ms-clockTolerance {
		t.Errorf("commands that were sent 400 ms apart begin %v apart", apart)
	}
}

// A channel takes five messages in five seconds. Users stay below that, but catching up doesn't.
func TestCommandsStayApartBehindARateLimit(t *testing.T) {
	for name, tc := range map[string]struct {
		apart         time.Duration
		missed, later int
	}{
		"a long outage":                 {5 * time.Second, 12, 0},
		"users go on":                   {2500 * ms, 12, 6},
		"the backlog only uses it up":   {1200 * ms, 5, 8},
		"they were close to that limit": {1100 * ms, 8, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{Pace: true, StartTimeoutMS: time.Hour.Milliseconds(), LoadTimeoutMS: 1000})
			for range tc.missed {
				r.say()
				r.run(tc.apart)
			}
			p := r.login(link.Message{Busy: true}, 150*ms)
			p.limit = 5
			p.sendReady(link.Message{})
			p.tick = 10 * ms
			for range tc.later {
				r.say()
				p.pass(tc.apart)
			}
			p.pass(15 * time.Second)
			if len(r.began) != tc.missed+tc.later || p.mostAtOnce != 1 {
				t.Errorf("%d commands have run at once; they began at %v", p.mostAtOnce, r.beginnings())
			}
		})
	}
}

// Two commands that came together are at work when the limit is used up, so the replay has just sped up.
func TestRateLimitStopsAReplayOfFewCommands(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	for _, gap := range []time.Duration{0, 1500 * ms, 1500 * ms} {
		r.say()
		r.run(gap)
	}
	p := r.login(link.Message{}, time.Minute)
	p.copy.NoteRateLimit(3 * time.Second)
	p.pass(2 * time.Second)
	if got, want := r.beginnings(), []Time{0, 0, 1500 * ms}; !slices.Equal(got, want) {
		t.Errorf("the events begin at %v, want %v", got, want)
	}
}

// Only a later event tells how long the node was away.
func TestPaceLastsIfAReplayBeginsWithAReaction(t *testing.T) {
	r := newOutage(link.Settings{Pace: true, StartTimeoutMS: time.Hour.Milliseconds()})
	first := r.now
	r.run(40 * time.Second)
	for range 5 {
		r.commit(discord.EventMessageReactionAdd, first)
	}
	for i := range 10 {
		r.commit(discord.EventMessageCreate, first+Time(i)*3*time.Second)
	}
	p := r.login(link.Message{}, 2*time.Second)
	p.tick = 50 * ms
	p.pass(30 * time.Second)
	if len(r.began) != 15 || r.began[14]-r.began[13] < 2*time.Second {
		t.Errorf("the events begin at %v", r.beginnings())
	}
}

func TestBacklogWithoutAnAddonIsPacedByItsAnswers(t *testing.T) {
	r := newOutage(link.Settings{Pace: true})
	for i := range 3 {
		fields := fmt.Sprintf(`"application_id":"7","type":2,"token":"t%d","data":{"name":"x"},`, i)
		r.commitWith(discord.EventInteractionCreate, r.now, fields)
		r.run(600 * ms)
	}
	p := r.loginWithoutAddon()
	p.pass(300 * ms)
	r.interactionsOf("default").byToken["t0"].NoteWebhookWrite()
	p.pass(time.Second)
	// After the first answer, the rest of its gap passes three times as fast. The second command gets no answer.
	if got := r.beginnings(); !slices.Equal(got, []Time{0, 400 * ms, 1000 * ms}) {
		t.Errorf("they have begun at %v", got)
	}
}
