package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
)

var rigClient = fsm.ConsumerRef{Bot: "default", Consumer: fsm.KeyConsumer("k", 0, 1)}

// offerClient takes a new client as far as the wait for its turn.
func (r *rig) offerClient() *ClientCopy {
	id := r.NewID()
	r.apply(&fsm.Offer{ConsumerRef: rigClient, Running: true, Copy: fsm.Copy{ID: id, Node: r.Self, Supervisor: id}})
	r.StartClient(rigClient, id)
	c := r.clients[len(r.clients)-1]
	_, _, _ = c.Identify() // it can't fail
	r.run(0)
	return c
}

func (r *rig) mayBegin(c *ClientCopy) (may bool) {
	r.m.View(func(_ uint64, s *fsm.State) { may = c.MayBegin(s) })
	return may
}

func (r *rig) connectClient(t *testing.T, c *ClientCopy) *Stream {
	t.Helper()
	from := r.apply(&fsm.BeginCopy{ConsumerRef: c.Ref, ID: c.ID, Now: r.wall()}).Version
	c.Begin(Origin{From: from, Last: from, KeyPrefix: "k"})
	s, err := c.AddStream(r.now, nil, Identify{Shards: 1, Passes: func(*fsm.Entry) bool { return true }})
	if err != nil {
		t.Fatal(err)
	}
	r.run(0)
	return s
}

// takeEvents returns how many events a connection has waiting, and the ping that follows them.
func takeEvents(s *Stream) (events int, ping uint64) {
	items, _ := s.Take()
	for _, it := range items {
		if it.Entry != nil {
			events++
		}
		ping = it.Ping
	}
	return events, ping
}

func TestNextClientGetsWhatTheLastOneHasNotConfirmed(t *testing.T) {
	for name, tc := range map[string]struct {
		then     func(s *Stream, ping uint64)
		wait     time.Duration // until the next client may begin
		repeated int
		stays    bool // connected
	}{
		"it answers the ping": {(*Stream).Pong, 0, 0, true},
		"it disconnects":      {func(s *Stream, _ uint64) { s.Close() }, 0, 1, false},
		"it is silent":        {func(*Stream, uint64) {}, clientDrainTimeout, 1, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig()
			r.connectShard()
			first := r.connectClient(t, r.offerClient())
			r.say()
			r.run(0)
			events, ping := takeEvents(first)
			if events != 1 || ping == 0 {
				t.Fatalf("the first client has got %d events, and the ping %d", events, ping)
			}
			tc.then(first, ping)
			next := r.offerClient()
			asked := r.now
			for !r.mayBegin(next) && r.now-asked < time.Minute {
				r.run(beatEvery)
			}
			if waited := r.now - asked; waited != tc.wait {
				t.Errorf("the next client has waited %v, want %v", waited, tc.wait)
			}
			if events, _ := takeEvents(r.connectClient(t, next)); events != tc.repeated {
				t.Errorf("the next client has got %d events, want %d", events, tc.repeated)
			}
			if stays := len(r.clients) == 2; stays != tc.stays {
				t.Errorf("the first client stays connected: %t", stays)
			}
		})
	}
}

// The client comes back 3 s after a command, and the outcome of its deferral is committed a second later.
func TestClientGetsAnOldCommandOnlyIfItsDeferralWasAccepted(t *testing.T) {
	for outcome, want := range map[deferral.Outcome]int{deferral.Accepted: 1, deferral.Expired: 0, deferral.Unsent: 0} {
		r := newRig()
		r.connectShard()
		r.connectClient(t, r.offerClient()).Close()
		r.run(0)
		r.commitAll(slashCommand("command", 5), memberChats)
		record := deferral.Record{Type: deferral.Deferred}
		r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("command"), Now: r.wall(), Record: record})
		r.run(answerWindow)
		s := r.connectClient(t, r.offerClient())
		r.run(time.Second)
		r.setOutcome("command", outcome)
		r.run(answerWindow)
		if events, _ := takeEvents(s); events != want+1 {
			t.Errorf("with the outcome %d, the client gets %d events", outcome, events)
		}
	}
}
