package protocol

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

func TestFullReplayWaitsWhileTheProgramLoads(t *testing.T) {
	const timeout = 30 * time.Second
	for name, tc := range map[string]struct {
		timeout time.Duration
		after   time.Duration // its start, the program logs in
		then    func(*program)
		want    time.Duration
	}{
		"it has loaded": {timeout, 0, func(p *program) {
			p.pass(3 * time.Second)
			p.sendReady(link.Message{})
		}, 3 * time.Second},
		"it never says so":         {timeout, 0, func(*program) {}, timeout},
		"beyond the start timeout": {timeout, 50 * time.Second, func(*program) {}, timeout},
		"switched off":             {0, 0, func(*program) {}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newOutage(link.Settings{LoadTimeoutMS: tc.timeout.Milliseconds()})
			r.say()
			r.run(tc.after)
			loggedIn := r.now
			p := r.login(link.Message{Busy: true}, 0)
			p.tick = 100 * ms
			tc.then(p)
			p.pass(time.Minute)
			if len(r.began) != 1 || r.began[0]-loggedIn != tc.want {
				t.Errorf("logged in at %v; the event begins at %v, want %v later", loggedIn, r.began, tc.want)
			}
		})
	}
}

func TestCopyThatLoadsDoesNotReplaceAnActiveOne(t *testing.T) {
	r := newRigWith(link.Settings{Replay: link.ReplayCurrent, LoadTimeoutMS: 30_000, Overlap: true})
	r.connectShard()
	old := r.login(link.Message{}, time.Minute)
	r.apply(&fsm.RestartConsumer{ConsumerRef: old.copy.Ref, Version: 1})
	r.run(0)
	p := r.login(link.Message{Busy: true}, 0)
	p.tick = 100 * ms
	r.commitAll(memberChats)
	p.pass(10 * time.Second)
	if p.copy.status.hasServed {
		t.Error("the new copy serves although it hasn't loaded")
	}
}

// A music bot joins its channel when it is ready, and may await the connection before it loads the rest.
func TestVoiceAnswersOvertakeTheEventsThatWait(t *testing.T) {
	r := newOutage(link.Settings{LoadTimeoutMS: 30_000, Pace: true})
	for range 3 {
		r.say()
		r.run(time.Second)
	}
	p := r.login(link.Message{Busy: true}, 1100*ms)
	if !p.askForVoice(joinPayload) {
		t.Fatal("the request to join doesn't go to Discord")
	}
	r.commit(discord.EventVoiceServerUpdate, r.now)
	p.pass(10 * time.Second)
	if p.got[discord.EventVoiceServerUpdate] != 1 || len(r.began) != 0 {
		t.Fatalf("while it loads, the program has got %v", p.got)
	}
	p.sendReady(link.Message{})
	p.pass(3 * time.Second)
	if want := []Time{0, 1000 * ms, 2000 * ms}; !slices.Equal(r.beginnings(), want) {
		t.Errorf("the events begin at %v, want %v", r.beginnings(), want)
	}
	if p.got[discord.EventVoiceServerUpdate] != 1 || r.worker().Read != p.copy.voice.searchedTo {
		t.Errorf("the program has got %v, and read up to %d", p.got, r.worker().Read)
	}
}

// Beside an active copy it can't join, so it must not wait for that until its library gives up.
func TestJoinEndsTheWaitOfAnOverlappingCopy(t *testing.T) {
	r := newRigWith(link.Settings{LoadTimeoutMS: 30_000, Overlap: true})
	old := r.login(link.Message{}, 0)
	r.apply(&fsm.RestartConsumer{ConsumerRef: old.copy.Ref, Version: 1})
	r.run(0)
	p := r.login(link.Message{Busy: true}, 0)
	p.askForVoice(joinPayload)
	p.pass(unsentJoinWait - beatEvery)
	early := p.copy.status.hasServed
	p.pass(2 * beatEvery)
	if early || !p.copy.status.hasServed {
		t.Errorf("it serves before the wait is over: %t; afterwards: %t", early, p.copy.status.hasServed)
	}
}

// A standby's ready listeners run only when it takes over.
func TestStandbyLoadsWhenItTakesOver(t *testing.T) {
	r := newOutage(link.Settings{LoadTimeoutMS: 30_000})
	r.say()
	p := r.login(link.Message{Standby: true}, 0)
	p.pass(time.Second)
	if !p.copy.status.hasServed || len(r.began) != 0 {
		t.Fatalf("served %t, and events have begun at %v", p.copy.status.hasServed, r.began)
	}
	p.sendReady(link.Message{})
	if len(r.began) != 1 {
		t.Error("the event still waits")
	}
}
