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

const drainTick = 10 * time.Millisecond

func newServingProgram(work time.Duration) *program {
	r := newRigWith(link.Settings{Replay: link.ReplayCurrent, Reruns: link.RerunsNever})
	r.connectShard()
	p := r.login(link.Message{}, work)
	p.tick = drainTick
	p.pass(healthyAfter)
	return p
}

// chat has a message come at each multiple of gap, until the copy halts or a time is over. It calls step, unless that
// is nil, at each tick.
func (p *program) chat(gap, longest time.Duration, step func()) (took time.Duration, sent int) {
	began := p.now
	for p.copy.isServing() && p.now-began < longest {
		if p.now%gap == 0 {
			p.say()
			sent++
		}
		if step != nil {
			step()
		}
		p.pass(drainTick)
	}
	return p.now - began, sent
}

func (p *program) askForRestart() { p.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1}) }

func TestBusyCopyEndsItsDrainPromptly(t *testing.T) {
	for name, tc := range map[string]struct {
		gap, work, most time.Duration
		cutsOff         bool
	}{
		"steady chat":               {100 * ms, 20 * ms, 1500 * ms, false},
		"chat without a pause":      {20 * ms, 200 * ms, 2 * time.Second, true},
		"slow answers that overlap": {2 * time.Second, 7 * time.Second, 15 * time.Second, true},
		"slow answers with pauses":  {8 * time.Second, 7 * time.Second, 8 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := newServingProgram(tc.work)
			p.chat(tc.gap, 20*time.Second, nil)
			atFirst := slices.Clone(p.copy.events.all)
			before := len(p.began)
			p.askForRestart()
			took, sent := p.chat(tc.gap, time.Minute, nil)
			if missed := sent - (len(p.began) - before); took > tc.most || missed > 0 {
				t.Errorf("the drain took %v, and the copy has missed %d messages", took, missed)
			}
			cutOff := len(p.copy.life.verdict.interrupted)
			if cutOff > len(atFirst) || (cutOff > 0) != tc.cutsOff || slices.ContainsFunc(atFirst, (*Event).isRunning) {
				t.Errorf("%d listeners ran at first, and %d are cut off", len(atFirst), cutOff)
			}
		})
	}
}

// Three or four listeners run at any time.
func TestBusyCopyHaltsWhenFewestListenersRun(t *testing.T) {
	for wait := Time(0); wait < 3*time.Second; wait += 500 * ms {
		p := newServingProgram(10 * time.Second)
		for next, askAt := p.now, p.now+20*time.Second+wait; p.copy.isServing(); p.pass(100 * ms) {
			if p.now >= next {
				p.say()
				next += 3 * time.Second
			}
			if p.now == askAt {
				p.askForRestart()
			}
		}
		if cutOff := len(p.copy.life.verdict.interrupted); cutOff != 3 {
			t.Errorf("asked %v later: %d listeners are cut off", wait, cutOff)
		}
	}
}

func TestDrainOutlastsABurstThatASignalWouldHaveMissed(t *testing.T) {
	p := newServingProgram(3 * time.Second)
	p.say()
	p.pass(2 * time.Second)
	p.askForRestart()
	p.chat(500*ms, 8*time.Second, nil)
	if !p.copy.isServing() || !p.copy.life.servesOn() {
		t.Fatalf("halted, or holds commands, with %d listeners", p.copy.events.running)
	}
	p.pass(3 * time.Second)
	if cutOff := len(p.copy.life.verdict.interrupted); p.copy.isServing() || cutOff > 1 {
		t.Errorf("serves: %t; %d listeners are cut off", p.copy.isServing(), cutOff)
	}
}

func TestChatDoesNotProlongTheDrainOfAListenerThatHangs(t *testing.T) {
	p := newServingProgram(time.Hour)
	p.say()
	p.pass(time.Second)
	p.work = 7 * time.Second
	p.askForRestart()
	if took, _ := p.chat(time.Second, time.Minute, nil); took > 30*time.Second+beatEvery {
		t.Errorf("the drain took %v", took)
	}
}

func TestRequestsOfLateChatDoNotKeepADrainingCopy(t *testing.T) {
	p := newServingProgram(500 * ms)
	p.chat(100*ms, time.Second, nil)
	p.askForRestart()
	took, _ := p.chat(100*ms, time.Minute, func() {
		e, _ := p.copy.Admit(p.ends[len(p.ends)-1].pos)
		p.copy.EndRequest(e, p.now)
	})
	if took > 2*time.Second {
		t.Errorf("the drain took %v", took)
	}
}

func TestDrainWaitsForTimers(t *testing.T) {
	for name, tc := range map[string]struct {
		dueIn       func(elapsed time.Duration) time.Duration // nil if the add-on doesn't answer
		least, most time.Duration
	}{
		"none":           {func(Time) Time { return 0 }, 0, 1500 * ms},
		"no answer":      {nil, youngFor, 1500 * ms},
		"a ticket":       {func(t Time) Time { return max(5*time.Second-t, 0) }, 5*time.Second + requestGap, 5500 * ms},
		"cooldowns":      {func(Time) Time { return longestTimer }, longestTimer + requestGap, 13 * time.Second},
		"a progress bar": {func(Time) Time { return 500 * ms }, longestTimer + requestGap, 13 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			p := newServingProgram(0)
			p.copy.addons.links[0].tellsTimers = true
			asked := p.now
			p.askForRestart()
			p.pass(0)
			took, _ := p.chat(100*ms, time.Minute, func() {
				if tc.dueIn == nil {
					return
				}
				p.copy.Handle(nil, link.Message{Op: link.OpTimers, DueInMS: tc.dueIn(p.now - asked).Milliseconds()})
				if p.now-asked == 3*time.Second && !p.copy.life.servesOn() {
					t.Error("commands wait for a timer")
				}
			})
			if took < tc.least || took > tc.most {
				t.Errorf("the drain took %v", took)
			}
		})
	}
}

func TestListenerThatWorksBesideItsCollectorIsAwaitedAndListed(t *testing.T) {
	for works, want := range map[bool]time.Duration{true: 30 * time.Second, false: youngFor} {
		p := newServingProgram(time.Hour)
		p.say()
		p.pass(time.Second)
		p.copy.Handle(nil, link.Message{Op: link.OpFinal, Event: p.ends[0].pos, Works: !works})
		p.copy.Handle(nil, link.Message{Op: link.OpFinal, Event: p.ends[0].pos, Works: works})
		asked := p.now
		p.askForRestart()
		p.pass(time.Minute)
		isListed := len(p.copy.life.verdict.interrupted) == 1
		if len(p.stops) != 1 || p.stops[0]-asked != want || isListed != works {
			t.Errorf("works: %t; asked at %v, stopped at %v, listed: %t", works, asked, p.stops, isListed)
		}
	}
}

func newRigOfTwoShards() *rig {
	r := newRigWith(link.Settings{Replay: link.ReplayCurrent, Defer: true})
	r.apply(&fsm.Layout{Bot: "default", Total: 2, To: 1})
	for id := range 2 {
		shard := fsm.ShardKey{Layout: 2, Index: uint32(id)}
		r.apply(&fsm.Grant{Bot: "default", Shard: shard, To: r.Self})
		r.apply(&fsm.Ready{Bot: "default", Shard: shard, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"user":{"id":"7"}}`)})
	}
	return r
}

// serveShard makes the copy of one of two shards ready. Its listeners never end by themselves.
func (r *rig) serveShard(c *WorkerCopy) {
	c.AddLink(nil, link.Message{Process: "main"})
	begin := &fsm.BeginCopy{ConsumerRef: c.Ref, ID: c.ID, Intents: uint64(discord.IntentGuildMessages), Now: r.wall()}
	c.Begin(Origin{From: r.apply(begin).Version, KeyPrefix: "k"})
	_, _ = c.AddStream(r.now, nil, Identify{
		Shard: c.Shards.IDs[0], Shards: 2, Passes: func(*fsm.Entry) bool { return true },
	})
	c.Handle(nil, link.Message{Op: link.OpReady, Shards: c.Shards.IDs})
	r.run(time.Second)
}

func TestChildrenHaltTogether(t *testing.T) {
	r := newRigOfTwoShards()
	parent := r.started[0]
	for id := range 2 {
		hello := link.Message{Shards: []int{id}, TotalShards: 2}
		offer := parent.OfferChild(hello)
		r.serveShard(parent.StartChild(offer, r.apply(offer)))
	}
	busy, idle := parent.family.children[0], parent.family.children[1]
	_, _ = busy.Admit(0)
	r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
	r.run(3 * time.Second)
	if !idle.status.isDraining() || !idle.runsEvents() {
		t.Fatalf("while its sibling makes a request: %+v, %+v", idle.status, idle.shutdown)
	}
	busy.EndRequest(nil, r.now)
	r.run(requestGap)
	if idle.isServing() || busy.isServing() || len(r.stops) != 1 {
		t.Errorf("stops at %v: %+v, %+v", r.stops, idle.shutdown, busy.shutdown)
	}
}

// newRigOfTwoParts has one event running in the part busy.
func newRigOfTwoParts() (r *rig, idle, busy *WorkerCopy) {
	r = newRigOfTwoShards()
	r.apply(&fsm.Configure{Bot: "default", Rev: 1, Config: []byte(`{"worker_parts":"2"}`)})
	r.run(time.Second)
	r.exit(r.started[0])
	r.run(time.Second)
	parts := r.started[1:]
	for _, c := range parts {
		r.serveShard(c)
	}
	r.apply(&fsm.Events{
		Bot: "default", Shard: fsm.ShardKey{Layout: 2}, Epoch: 1, SID: "s", Prev: 1, At: r.wall(),
		Evs: []fsm.Event{{S: 2, Type: discord.EventMessageCreate, Guild: rigGuild, Raw: []byte(`{}`)}},
	})
	r.run(youngFor)
	slices.SortFunc(parts, func(a, b *WorkerCopy) int { return a.events.running - b.events.running })
	return r, parts[0], parts[1]
}

func TestPartsHaltTogetherAfterWorkOutsideListeners(t *testing.T) {
	r, idle, busy := newRigOfTwoParts()
	busy.Handle(nil, link.Message{Op: link.OpDone, Events: []uint64{busy.events.all[0].Pos}})
	busy.requests.underWay++
	r.supervisor.Handle(link.Message{Op: link.OpLeave})
	r.run(4 * time.Second)
	if !idle.status.isDraining() || !idle.runsEvents() || !idle.life.servesOn() {
		t.Fatalf("while the other part makes a request: %+v, %+v", idle.status, idle.shutdown)
	}
	busy.EndRequest(nil, r.now)
	r.run(requestGap)
	if idle.isServing() || busy.isServing() {
		t.Errorf("%+v, %+v", idle.shutdown, busy.shutdown)
	}
}

func TestWaitingPartStaysForAnAnswerThatNoListenerAwaits(t *testing.T) {
	r, idle, busy := newRigOfTwoParts()
	r.supervisor.Handle(link.Message{Op: link.OpLeave})
	r.run(5 * time.Second)
	shard := fsm.ShardKey{Layout: 2, Index: uint32(idle.Shards.IDs[0])}
	id := (r.wall() - discord.Snowflake(0).Time().UnixMilli()) << 22
	r.apply(&fsm.Events{
		Bot: "default", Shard: shard, Epoch: 1, SID: "s", Prev: 1, At: r.wall(),
		Evs: []fsm.Event{{
			S: 2, Type: discord.EventInteractionCreate, Guild: discord.Snowflake(2+shard.Index) << 22,
			Raw: fmt.Appendf(nil, `{"id":"%d","type":2,"token":"t","data":{"name":"x"}}`, id),
		}},
	})
	r.run(0)
	for _, c := range []*WorkerCopy{idle, busy} {
		c.Handle(nil, link.Message{Op: link.OpDone, Events: []uint64{c.events.all[0].Pos}})
	}
	r.run(2 * time.Second)
	if !idle.isServing() || !busy.isServing() {
		t.Fatalf("halted before the answer: %+v, %+v", idle.shutdown, busy.shutdown)
	}
	r.run(longestPause)
	if idle.isServing() || busy.isServing() {
		t.Errorf("%+v, %+v", idle.shutdown, busy.shutdown)
	}
}

func TestPartTakesEventsWhileItStaysForAnother(t *testing.T) {
	r, idle, busy := newRigOfTwoParts()
	r.supervisor.Handle(link.Message{Op: link.OpLeave})
	r.run(5 * time.Second)
	if !idle.status.isDraining() || !idle.runsEvents() || idle.cursor.takesNoMore {
		t.Fatalf("while the other part works: %+v, %+v", idle.status, idle.shutdown)
	}
	busy.Handle(nil, link.Message{Op: link.OpDone, Events: []uint64{busy.events.all[0].Pos}})
	r.run(requestGap)
	if idle.isServing() || busy.isServing() {
		t.Errorf("%+v, %+v", idle.shutdown, busy.shutdown)
	}
}

// Whoever asks for the end, no other copy would run the events of the drain.
func TestCopyTakesEventsUntilItHalts(t *testing.T) {
	for name, ask := range map[string]func(*program){
		"a restart":               (*program).askForRestart,
		"a signal to the bot":     func(p *program) { p.copy.Handle(nil, link.Message{Op: link.OpLeave}) },
		"a signal to a lone node": func(p *program) { p.supervisor.Handle(link.Message{Op: link.OpLeave}) },
	} {
		p := newServingProgram(5 * time.Second)
		p.say()
		p.pass(time.Second)
		p.work = 0
		ask(p)
		p.pass(0)
		took, sent := p.chat(100*ms, time.Minute, nil)
		if ran := len(p.began) - 1; ran != sent || took < 4*time.Second || took > 5*time.Second {
			t.Errorf("%s: the drain took %v, and %d of its %d messages ran", name, took, ran, sent)
		}
	}
}
