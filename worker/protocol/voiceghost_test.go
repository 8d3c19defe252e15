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

const (
	joinPayload  = `{"channel_id":"2"}`
	leavePayload = `{"channel_id":null}`
)

// askForVoice makes the program send an Update Voice State, and reports whether its connection passes that on.
func (p *program) askForVoice(payload string) (send bool) {
	p.m.View(func(_ uint64, s *fsm.State) { send = p.copy.UpdateVoice(s, rigGuild, []byte(payload)) })
	p.pass(0)
	return send
}

func (r *rig) commitRaw(event, raw string) {
	r.apply(&fsm.Events{
		Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: r.wall(),
		Evs: []fsm.Event{{S: r.seq + 1, Type: event, Guild: rigGuild, Raw: []byte(raw)}},
	})
	r.seq++
}

// commitVoiceState commits that the bot has joined a channel through a session, or has left if channel is "null".
func (r *rig) commitVoiceState(channel, session string) {
	r.commitRaw(discord.EventVoiceStateUpdate,
		fmt.Sprintf(`{"guild_id":"1","user_id":"7","channel_id":%s,"session_id":%q}`, channel, session))
}

// newGhost returns a rig whose first copy has crashed in a voice channel. The bot has joined that through a session.
func newGhost(settings link.Settings, session string) *rig {
	r := newRigWith(settings)
	r.connectShard()
	r.commitRaw(discord.EventGuildCreate, `{"id":"1"}`)
	p := r.login(link.Message{}, 0)
	p.tick = 100 * ms
	p.askForVoice(joinPayload)
	r.commitVoiceState(`"2"`, session)
	p.pass(healthyAfter)
	r.exit(p.copy)
	r.run(time.Second)
	r.began = nil
	return r
}

func (r *rig) wantVoiceRequests(t *testing.T, want ...bool) {
	t.Helper()
	if !slices.Equal(r.voiceRequests, want) {
		t.Fatalf("at %v the node has asked to join (true) or leave: %v, want %v", r.now, r.voiceRequests, want)
	}
}

func TestGhostLeavesBeforeTheNewCopyJoins(t *testing.T) {
	for name, loads := range map[string]bool{"it has loaded": false, "it is loading": true} {
		t.Run(name, func(t *testing.T) {
			r := newGhost(link.Settings{LoadTimeoutMS: 30_000}, "s")
			p := r.login(link.Message{Busy: loads}, 0)
			if p.askForVoice(joinPayload) {
				t.Fatal("a request that changes nothing goes to Discord")
			}
			p.pass(time.Second)
			r.wantVoiceRequests(t, false)
			r.commitVoiceState("null", "s")
			p.pass(0)
			r.wantVoiceRequests(t, false, true)
			if p.muted != 1 || len(r.began) != 0 {
				t.Errorf("of the ghost's departure, %d are muted and %d run", p.muted, len(r.began))
			}
			r.commitVoiceState(`"2"`, "s")
			r.commit(discord.EventVoiceServerUpdate, r.now)
			p.pass(time.Second)
			if p.muted != 1 || p.got[discord.EventVoiceServerUpdate] != 1 {
				t.Errorf("the program has got %v, of which %d are muted", p.got, p.muted)
			}
			if !p.askForVoice(joinPayload) {
				t.Error("a second request, as for a move, is held back")
			}
		})
	}
}

func TestJoinGoesOnIfTheGhostStays(t *testing.T) {
	r := newGhost(link.Settings{}, "another")
	p := r.login(link.Message{}, 0)
	p.askForVoice(joinPayload)
	p.pass(departureWait)
	r.wantVoiceRequests(t, false, true)
}

func TestDepartureThatIsConfirmedLateIsMuted(t *testing.T) {
	r := newGhost(link.Settings{}, "s")
	p := r.login(link.Message{}, 0)
	p.askForVoice(joinPayload)
	p.pass(departureWait + time.Second)
	for _, channel := range []string{"null", `"2"`, "null"} {
		r.commitVoiceState(channel, "s")
		p.pass(time.Second)
	}
	if p.muted != 1 || len(r.began) != 2 {
		t.Errorf("%d events are muted, and %d have run", p.muted, len(r.began))
	}
}

// The old program has left when it was stopped, and those events wait for the new one.
func TestBacklogDoesNotEndANewConnection(t *testing.T) {
	r := newGhost(link.Settings{LoadTimeoutMS: 30_000}, "s")
	r.commit(discord.EventVoiceServerUpdate, r.now)
	r.commitVoiceState("null", "s")
	p := r.login(link.Message{Busy: true}, 0)
	if !p.askForVoice(joinPayload) {
		t.Fatal("the request waits although there is no ghost")
	}
	p.sendReady(link.Message{})
	p.pass(time.Second)
	if p.muted != 1 || len(r.began) != 0 || p.got[discord.EventVoiceServerUpdate] != 0 {
		t.Errorf("the program has got %v, of which %d are muted", p.got, p.muted)
	}
}

func TestUnclaimedGhostLeaves(t *testing.T) {
	serves := func(r *rig) { r.login(link.Message{}, 0) }
	for name, tc := range map[string]struct {
		session string
		then    func(*rig)
		want    []bool
	}{
		"the new copy doesn't join": {"s", serves, []bool{false}},
		"the worker is stopped": {"s", func(r *rig) {
			r.apply(&fsm.StopWorker{Bot: "default", StopOptions: fsm.StopOptions{Notice: "stopped"}})
			r.run(0)
			r.exit(r.started[1])
		}, []bool{false}},
		"the new copy starts slowly": {"s", func(*rig) {}, nil},
		"the new copy has joined": {"s", func(r *rig) {
			p := r.login(link.Message{}, 0)
			p.askForVoice(joinPayload)
			p.pass(departureWait)
		}, []bool{false, true}},
		"the new copy is at another node": {"s", func(r *rig) {
			r.offerElsewhere()
			r.exit(r.started[1])
		}, nil},
		"a program outside has joined": {"another", serves, nil},
		"Go handlers may have joined": {"s", func(r *rig) {
			handlers := []fsm.Interest{{Type: discord.EventMessageCreate, Handlers: []string{"play"}}}
			r.apply(&fsm.Interests{Bot: "default", List: handlers})
			serves(r)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			r := newGhost(link.Settings{StartTimeoutMS: 600_000}, tc.session)
			tc.then(r)
			early := len(r.voiceRequests)
			r.run(ghostWait - ghostSearchEvery)
			r.wantVoiceRequests(t, tc.want[:early]...)
			r.run(2 * ghostSearchEvery)
			r.wantVoiceRequests(t, tc.want...)
		})
	}
}

func TestCopyThatStopsLeavesOnlyItsOwnChannel(t *testing.T) {
	for name, successorJoins := range map[string]bool{"alone": false, "the successor has joined": true} {
		t.Run(name, func(t *testing.T) {
			r := newRig()
			old := r.login(link.Message{}, 0)
			old.copy.settings.LingerMS = 0
			old.askForVoice(joinPayload)
			r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1})
			r.run(0)
			next := r.login(link.Message{}, 0)
			next.pass(time.Second)
			want := []bool{false}
			if successorJoins {
				next.askForVoice(joinPayload)
				want = nil
			}
			if old.copy.isServing() || old.askForVoice(leavePayload) {
				t.Fatal("the old copy's connection is relied on")
			}
			r.wantVoiceRequests(t, want...)
		})
	}
}

func TestStartThatIsLeftRunningKeepsNoGhost(t *testing.T) {
	r := newGhost(link.Settings{}, "s")
	r.run(ghostWait + ghostSearchEvery)
	r.wantVoiceRequests(t, false)
}

func TestDepartureOfTheEarlierProgramIsMutedBeforeAClaim(t *testing.T) {
	r := newGhost(link.Settings{}, "s")
	r.commitVoiceState("null", "s")
	p := r.login(link.Message{}, 0)
	p.pass(time.Second)
	if p.muted == 0 || len(r.began) != 0 {
		t.Errorf("%d events are muted, and %d have run", p.muted, len(r.began))
	}
}
