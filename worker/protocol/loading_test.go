package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/worker/link"
)

func TestNoEventBeginsWhileTheProgramLoads(t *testing.T) {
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
		"it joins a voice channel": {timeout, 0, func(p *program) {
			p.copy.UpdateVoice(1, []byte(`{"channel_id":"2"}`))
		}, joinOverdueAfter},
		"switched off": {0, 0, func(*program) {}, 0},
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

// A standby's ready listeners run only when it takes over.
func TestStandbyLoadsWhenItTakesOver(t *testing.T) {
	r := newOutage(link.Settings{LoadTimeoutMS: 30_000})
	r.say()
	p := r.login(link.Message{Standby: true}, 0)
	p.pass(time.Second)
	if !p.copy.served || len(r.began) != 0 {
		t.Fatalf("served %t, and events have begun at %v", p.copy.served, r.began)
	}
	p.sendReady(link.Message{})
	if len(r.began) != 1 {
		t.Error("the event still waits")
	}
}
