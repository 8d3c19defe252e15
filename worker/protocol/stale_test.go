package protocol

import (
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
)

// The worker's node is behind the log: it applies a command when that is four seconds old, and has yet to apply what
// other nodes have done about it.
func TestOldCommandIsSkippedOnlyIfNoNodeHasDeferredIt(t *testing.T) {
	t.Run("with an add-on", func(t *testing.T) {
		testOldCommand(t, func(r *rig) *program { return r.login(link.Message{}, 0) })
	})
	t.Run("without", func(t *testing.T) { testOldCommand(t, (*rig).loginWithoutAddon) })
}

func testOldCommand(t *testing.T, login func(*rig) *program) {
	for _, deferred := range []bool{true, false} {
		r := newRigWith(link.Settings{Defer: true})
		r.connectShard()
		p := login(r)
		p.pass(time.Second)
		r.onSync = func() {
			if deferred {
				record := deferral.Record{Type: deferral.Deferred, Outcome: deferral.Accepted}
				r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t"), Now: r.wall(), Record: record})
			}
		}
		r.apply(&fsm.Events{
			Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: r.wall() - 4000,
			Evs: []fsm.Event{{
				S: r.seq + 1, Type: discord.EventInteractionCreate, Guild: rigGuild,
				Raw: []byte(`{"id":"1","application_id":"7","type":2,"token":"t","data":{"name":"x"}}`),
			}},
		})
		r.run(time.Second)
		if ran := len(r.began) == 1; ran != deferred || (r.skipped == 1) == deferred {
			t.Errorf("deferred: %v; it has begun %d times, and was skipped %d times", deferred, len(r.began), r.skipped)
		}
	}
}

// Discord replays a command while the bot is down. The next process is ready a second later.
func TestCommandThatHasExpiredInAnOutageIsSkipped(t *testing.T) {
	measured := deferral.Distance{Measured: true}
	for name, tc := range map[string]struct {
		age      time.Duration // by its id, when the cluster reads it
		distance deferral.Distance
		outcome  deferral.Outcome
		runs     bool
	}{
		"it is new":                    {0, measured, deferral.Unsent, true},
		"it is old":                    {time.Minute, measured, deferral.Unsent, false},
		"Discord has refused it":       {0, measured, deferral.Expired, false},
		"Discord has accepted it":      {time.Minute, measured, deferral.Accepted, true},
		"the node's clock isn't known": {time.Minute, deferral.Distance{}, deferral.Unsent, false},
		"it is new by that clock":      {0, deferral.Distance{}, deferral.Unsent, true},
		"the node's clock is ahead": {
			time.Minute, deferral.Distance{Measured: true, ClockLead: time.Minute}, deferral.Unsent, true,
		},
	} {
		r := newRigWith(link.Settings{Defer: true})
		r.connectShard()
		r.exit(r.login(link.Message{}, 0).copy)
		r.run(time.Second)
		r.SetDistance("default", tc.distance)
		r.onDefer = func(token string) bool {
			r.setOutcome(token, deferral.Expired) // only an old command's deferral is due before the login
			return true
		}
		r.commitWith(discord.EventInteractionCreate, r.now-tc.age,
			`"application_id":"7","type":2,"token":"t","data":{"name":"x"},`)
		if tc.outcome != deferral.Unsent {
			record := deferral.Record{Type: deferral.Deferred, Outcome: tc.outcome}
			r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t"), Now: r.wall(), Record: record})
		}
		r.run(time.Second)
		r.login(link.Message{}, 0).pass(5 * time.Second)
		if ran := len(r.began) == 1; ran != tc.runs || (r.skipped == 1) == tc.runs {
			t.Errorf("%s: it has begun %d times, and was skipped %d times", name, len(r.began), r.skipped)
		}
	}
}

// beginAnswer has the program begin to answer an interaction with a message.
func (r *rig) beginAnswer(token string) {
	r.m.View(func(_ uint64, s *fsm.State) {
		r.BeginAnswer(s, r.Interaction(s, "default", token), deferral.Message, r.wall())
	})
}

// The program crashes while its answer is on the way to Discord.
func TestCommandRunsAgainOnlyIfItsAnswerMayHaveComeInTime(t *testing.T) {
	for name, tc := range map[string]struct {
		age      time.Duration // at the answer
		deferral deferral.Outcome
		runs     int
	}{
		"in time":                   {2 * time.Second, deferral.Unsent, 2},
		"too late":                  {4 * time.Second, deferral.Unsent, 1},
		"after a deferral":          {4 * time.Second, deferral.Accepted, 2},
		"after too late a deferral": {4 * time.Second, deferral.Expired, 1},
	} {
		r := newRigWith(link.Settings{Reruns: link.RerunsCrash})
		r.connectShard()
		p := r.login(link.Message{}, time.Minute)
		p.pass(time.Second)
		r.commitWith(discord.EventInteractionCreate, r.now,
			`"application_id":"7","type":2,"token":"t","data":{"name":"x"},`)
		p.pass(tc.age)
		if tc.deferral != deferral.Unsent {
			record := deferral.Record{Type: deferral.Deferred, Outcome: tc.deferral}
			r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t"), Now: r.wall(), Record: record})
		}
		r.beginAnswer("t")
		p.pass(2 * time.Second)
		r.exit(p.copy)
		r.run(time.Second)
		r.login(link.Message{}, 0).pass(5 * time.Second)
		if len(r.began) != tc.runs {
			t.Errorf("%s: it has begun %d times, want %d", name, len(r.began), tc.runs)
		}
	}
}

func TestSlowAnswerIsDeferredWithoutAnAddon(t *testing.T) {
	for _, fields := range []string{`"type":2,"data":{"name":"x"},`, `"type":5,"data":{"custom_id":"x"},`} {
		r := newRigWith(link.Settings{Defer: true})
		r.connectShard()
		p := r.loginWithoutAddon()
		p.pass(time.Second)
		r.commitWith(discord.EventInteractionCreate, r.now, `"application_id":"7","token":"t",`+fields)
		p.pass(staleAfter)
		r.m.View(func(_ uint64, s *fsm.State) {
			if record := s.Bot("default").Deferral(fsm.DeferralName("t")); record.Type == 0 || len(r.began) != 1 {
				t.Errorf("%s has begun %d times, and has the record %+v", fields, len(r.began), record)
			}
		})
	}
}
