package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

var runsOnce = link.Settings{Reruns: link.RerunsAuto, Pace: true}

// allowed returns how many of the rig's events the state allows the active copy.
func (r *rig) allowed() int {
	active, _ := r.worker().Active()
	return int(active.Allowance.UpTo)
}

func TestAllowanceIsNotUsedWhileItMayBeLowered(t *testing.T) {
	a := allowance{proposed: fsm.Allowance{Seq: 2, UpTo: 3}}
	if before := (fsm.Allowance{Seq: 1, UpTo: 9}); !a.covers(before, 3) || a.covers(before, 4) {
		t.Error("the proposal doesn't bound the allowance")
	}
	if extended := (fsm.Allowance{Seq: 2, UpTo: 5}); !a.covers(extended, 5) || a.covers(extended, 6) {
		t.Error("the state doesn't bound the allowance")
	}
}

func TestEventsInTimeCostOneAllow(t *testing.T) {
	p := newOutage(runsOnce).login(link.Message{}, 10*time.Millisecond)
	for range 50 {
		p.say()
		p.pass(100 * time.Millisecond)
	}
	if allows := p.copy.delivery.allowance.proposed.Seq; len(p.began) != 50 || allows != 1 {
		t.Errorf("%d events have begun, with %d proposals", len(p.began), allows)
	}
}

func TestAllowanceFollowsABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		events              int
		apart, work         time.Duration
		mostAhead, mostCost int
	}{
		"slow commands":   {20, 500 * time.Millisecond, 300 * time.Millisecond, 0, 20},
		"a flood of chat": {5000, 0, 0, maxOpen, 20},
	} {
		r := newOutage(runsOnce)
		for range c.events {
			r.say()
			r.run(c.apart)
		}
		p := r.login(link.Message{}, c.work)
		for len(p.began) < c.events && p.now < time.Minute {
			if ahead := p.allowed() - len(p.began); ahead < 0 || ahead > c.mostAhead {
				t.Fatalf("%s: %d events are allowed, and %d have begun", name, p.allowed(), len(p.began))
			}
			p.pass(time.Millisecond)
		}
		if cost := int(p.copy.delivery.allowance.proposed.Seq); len(p.began) != c.events || cost > c.mostCost {
			t.Errorf("%s: %d events have begun, with %d proposals", name, len(p.began), cost)
		}
	}
}

func TestAllowanceOfABacklogFollowsABusyProgram(t *testing.T) {
	const events, eachTakes = 500, 10 * time.Millisecond
	r := newOutage(runsOnce)
	for range events {
		r.say()
	}
	r.addonConfirms = true
	p := r.login(link.Message{}, time.Minute)
	deadline := p.now + 2*events*eachTakes
	for begun := 0; begun < events; {
		p.pass(eachTakes)
		if begun < len(p.began) {
			begun++
			p.copy.Handle(nil, link.Message{Op: link.OpBegan, Event: uint64(begun)})
		}
		if p.allowed()-begun > 10 || p.now > deadline {
			t.Fatalf("after %v, %d events are allowed, and the program has begun %d", p.now, p.allowed(), begun)
		}
	}
}

func TestAllowanceIsLoweredWhileAReplayIsPaced(t *testing.T) {
	p := newOutage(runsOnce).login(link.Message{}, time.Second)
	p.say()
	p.pass(10 * time.Second)
	for ago := 5 * time.Second; ago > 0; ago -= time.Second {
		p.commit(discord.EventMessageCreate, p.now-ago)
	}
	p.pass(4 * shortestQuickUse)
	if len(p.began) != 2 || p.allowed() != 2 {
		t.Errorf("%d events are allowed, and %d have begun", p.allowed(), len(p.began))
	}
	p.pass(10 * time.Second)
	if len(p.began) != 6 {
		t.Errorf("%d events have begun in the end", len(p.began))
	}
}

func TestSlowCommitsBuildNoBacklog(t *testing.T) {
	const events, apart = 400, 100 * time.Millisecond
	p := newOutage(runsOnce).login(link.Message{}, 50*time.Millisecond)
	p.tick = 10 * time.Millisecond
	p.pass(time.Second)
	p.commitTakes = time.Second
	start := p.now
	for range events {
		p.commit(discord.EventMessageCreate, p.now-p.commitTakes) // the node applies each event late too
		p.pass(apart)
	}
	p.pass(time.Minute)
	var longest time.Duration
	for i, at := range p.began {
		longest = max(longest, at-start-time.Duration(i)*apart)
	}
	if len(p.began) != events || longest > 4*p.commitTakes {
		t.Errorf("%d events have begun, after %v at most", len(p.began), longest)
	}
}

func TestSlowCommitsCarryMoreThanAPageEach(t *testing.T) {
	const ticks, perTick, apart = 100, 50, 100 * time.Millisecond
	p := newOutage(runsOnce).login(link.Message{}, 0)
	p.tick = 10 * time.Millisecond
	p.pass(time.Second)
	p.commitTakes = time.Second
	for range ticks {
		for range perTick {
			p.say()
		}
		p.pass(apart)
	}
	p.pass(3 * p.commitTakes)
	if len(p.began) != ticks*perTick {
		t.Errorf("%d events have begun", len(p.began))
	}
}

// loginToSlowBacklog returns a program that has 100 slow events to replay, and whose node's commits take a second.
func loginToSlowBacklog() *program {
	r := newOutage(runsOnce)
	for range 100 {
		r.say()
		r.run(500 * time.Millisecond)
	}
	p := r.login(link.Message{}, 300*time.Millisecond)
	p.commitTakes = time.Second
	return p
}

func TestPausedCopyIsAllowedFewEventsThoughCommitsAreSlow(t *testing.T) {
	p := loginToSlowBacklog()
	p.isCutOff = true
	for range 50 {
		p.pass(100 * time.Millisecond)
		if p.allowed() > 20 {
			t.Fatalf("%d events are allowed", p.allowed())
		}
	}
}

func TestFloodIsAllowedMoreThanAPageThoughCommitsAreSlow(t *testing.T) {
	const events = 5000
	r := newOutage(runsOnce)
	for range events {
		r.say()
	}
	p := r.login(link.Message{}, 0)
	p.commitTakes = time.Second
	p.tick = 10 * time.Millisecond
	p.pass(events / PageSize * p.commitTakes)
	if len(p.began) != events {
		t.Errorf("%d events have begun", len(p.began))
	}
}

func TestAllowanceShrinksWhenCommitsAreQuickAgain(t *testing.T) {
	p := loginToSlowBacklog()
	p.pass(5 * time.Second)
	if p.allowed() != 100 {
		t.Errorf("while commits are slow, %d events are allowed", p.allowed())
	}
	p.commitTakes = 0
	p.pass(5 * time.Second)
	if len(p.began) == 100 || p.allowed() > len(p.began)+2 {
		t.Errorf("%d events are allowed, and %d have begun", p.allowed(), len(p.began))
	}
}

func TestRepeatedLargeAllowanceHoldsNoEventUpAndKeepsThoseThatHaveBegun(t *testing.T) {
	p := loginToSlowBacklog()
	p.pass(5 * time.Second)
	first, allowsBefore := len(p.began), p.copy.delivery.allowance.proposed.Seq
	for range 200 {
		p.pass(100 * time.Millisecond)
		if p.allowed() != 100 {
			t.Fatalf("%d events are allowed, and %d have begun", p.allowed(), len(p.began))
		}
	}
	if repeats := p.copy.delivery.allowance.proposed.Seq - allowsBefore; repeats < 2 || repeats > 4 {
		t.Errorf("the allowance was proposed again %d times in 20 s", repeats)
	}
	for i := first; i < len(p.began); i++ {
		if gap := p.began[i] - p.began[i-1]; gap >= p.commitTakes {
			t.Errorf("event %d has begun %v after the one before it", i+1, gap)
		}
	}
}

func TestLossOfANodeWithALargeAllowanceRepeatsNoEventAndListsTheRest(t *testing.T) {
	const backlog = 100
	for lostAfter := 5 * time.Second; lostAfter <= 15*time.Second; lostAfter += 500 * time.Millisecond {
		p := loginToSlowBacklog()
		p.pass(lostAfter)
		reported := p.worker().Progress
		p.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: p.copy.ID, State: fsm.CopyGone})
		var listed []uint64
		p.m.View(func(_ uint64, s *fsm.State) {
			for _, loss := range s.Bot(rigWorker.Bot).Losses() {
				listed = append(listed, loss.Events...)
			}
		})
		if len(p.began) == 0 || len(p.began) == backlog {
			t.Fatalf("lost after %v: %d events have begun", lostAfter, len(p.began))
		}
		for pos := uint64(1); pos <= backlog; pos++ {
			if !p.worker().Finished(pos) {
				t.Fatalf("lost after %v: the next copy would run event %d", lostAfter, pos)
			}
			if reported.Finished(pos) == slices.Contains(listed, pos) {
				t.Fatalf("lost after %v: event %d must be either reported or listed in %v", lostAfter, pos, listed)
			}
		}
	}
}

func TestEventsWaitAtTheNodeWhileTheProgramReadsNothing(t *testing.T) {
	p := newOutage(runsOnce).login(link.Message{}, 0)
	p.say()
	p.run(3 * time.Second) // unlike pass, this reads nothing
	p.say()
	p.run(time.Second)
	if len(p.began) != 1 || p.allowed() != 1 {
		t.Errorf("%d events are allowed, and %d have begun", p.allowed(), len(p.began))
	}
	p.pass(time.Second)
	if len(p.began) != 2 {
		t.Errorf("%d events have begun in the end", len(p.began))
	}
}

func TestUnconfirmedEventCountsAsBegunUnlessTheLinkWasReadToItsEnd(t *testing.T) {
	for _, wasRead := range []bool{false, true} {
		p := newOutage(runsOnce).login(link.Message{}, 0)
		p.copy.addons.knowBeginsAndLogouts = true
		p.say()
		p.run(0)
		if wasRead {
			p.copy.NoteEndOfLink(nil)
		}
		p.exit(p.copy)
		p.run(time.Second)
		if p.worker().Finished(1) == wasRead || (p.stopping.Ending.Interrupted == 0) != wasRead {
			t.Errorf("read to its end: %t; %+v, %+v", wasRead, p.worker().Progress, p.stopping.Ending)
		}
	}
}

func TestEndOfASupervisorIsNoFaultOfTheProgram(t *testing.T) {
	for _, supervisorEnds := range []bool{false, true} {
		p := newOutage(runsOnce).login(link.Message{}, 0)
		p.pass(time.Second)
		p.copy.DropLink(nil)
		if supervisorEnds {
			p.supervisor.Disconnected()
		}
		p.run(time.Second)
		if p.stopping.Why == "" || p.stopping.Ending.Blameless != supervisorEnds {
			t.Errorf("the supervisor has ended: %t; %+v", supervisorEnds, p.stopping)
		}
	}
}

// restartWhileBusy restarts a program that makes requests for some time, and asserts how long that takes.
func (p *program) restartWhileBusy(t *testing.T, busyFor, want time.Duration) {
	t.Helper()
	asked := p.now
	p.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
	for p.now < asked+busyFor && len(p.stops) == 0 {
		_, _ = p.copy.Admit(0)
		p.pass(100 * time.Millisecond)
		p.copy.EndRequest(nil, p.now)
	}
	p.pass(time.Second)
	if len(p.stops) != 1 || p.stops[0]-asked != want {
		t.Errorf("busy for %v: asked at %v, stopped at %v", busyFor, asked, p.stops)
	}
}

func TestRestartWaitsBrieflyForRequests(t *testing.T) {
	for busyFor, want := range map[time.Duration]time.Duration{
		0: 0, 2 * time.Second: 2*time.Second + requestGap, time.Minute: longestPause,
	} {
		p := newOutage(runsOnce).login(link.Message{}, 0)
		p.pass(time.Second)
		p.restartWhileBusy(t, busyFor, want)
	}
}

func TestRestartWaitsForTheQueueOfAProgramWithoutAnAddon(t *testing.T) {
	for _, tc := range []struct{ uptime, busyFor, want time.Duration }{
		{5 * time.Second, 20 * time.Second, 20*time.Second + requestGap},
		{5 * time.Second, time.Hour, 30 * time.Second},
		{backlogQueueLasts + time.Minute, time.Hour, longestPause},
	} {
		p := newOutage(link.Settings{DrainTimeoutMS: 30_000}).loginWithoutAddon()
		p.pass(tc.uptime)
		p.restartWhileBusy(t, tc.busyFor, tc.want)
	}
}
