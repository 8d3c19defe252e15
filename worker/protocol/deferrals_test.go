package protocol

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/worker/link"
)

// A node replays a log with many old commands. The node that was to withdraw the first one's deferral has died.
func TestOldInteractionsAreNotWatchedDuringAReplay(t *testing.T) {
	r := newRigWith(link.Settings{Defer: true})
	r.connectShard()
	r.login(link.Message{}, 0).pass(time.Second)
	returning := &Host{}
	step := func(now Time, contact bool) []Action {
		r.m.View(func(_ uint64, s *fsm.State) {
			returning.Step(Moment{Now: now, Wall: r.wall(), Contact: contact}, s)
		})
		return returning.Actions()
	}
	for i := range 100 {
		raw := fmt.Appendf(nil, `{"id":"%d","application_id":"7","type":2,"token":"t%d","data":{"name":"x"}}`, i+1, i)
		r.apply(&fsm.Events{
			Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: r.wall() - 60_000,
			Evs: []fsm.Event{{S: r.seq + 1, Type: discord.EventInteractionCreate, Guild: rigGuild, Raw: raw}},
		})
		r.seq++
		step(0, false)
	}
	if list := returning.interactionsOf("default"); len(list.all) != 100 || len(list.watched) > 0 {
		t.Fatalf("each step visits %d of %d interactions", len(list.watched), len(list.all))
	}

	record := deferral.Record{Type: deferral.Deferred, Outcome: deferral.Accepted, Withdrawn: true}
	r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t0"), Now: r.wall(), Record: record})
	step(time.Second, true)
	actions := step(time.Second+withdrawAgainAfter+runnersLead, true)
	if len(actions) != 1 {
		t.Fatalf("with contact, the node does %+v", actions)
	}
	if claim, ok := actions[0].(Propose); !ok || claim.Cmd.(*fsm.PutDeferral).Name != fsm.DeferralName("t0") {
		t.Errorf("with contact, the node does %+v", actions[0])
	}
}

// A node that was cut off can't know for how long an event has been finished, and unawaited work may still answer it.
func TestReturningNodeWaitsBeforeItWithdrawsADeferral(t *testing.T) {
	r := newRigWith(link.Settings{Defer: true})
	r.connectShard()
	p := r.login(link.Message{}, 0)
	r.commitWith(discord.EventInteractionCreate, r.now, `"application_id":"7","type":2,"token":"t","data":{"name":"x"},`)
	p.pass(time.Second)
	name := fsm.DeferralName("t")
	record := deferral.Record{Type: deferral.Deferred, Outcome: deferral.Accepted}
	r.apply(&fsm.PutDeferral{Bot: "default", Name: name, Now: r.wall(), Record: record})

	returning := &Host{}
	actionsAt := func(now Time, contact bool) int {
		r.m.View(func(_ uint64, s *fsm.State) {
			returning.Step(Moment{Now: now, Wall: r.wall() + now.Milliseconds(), Contact: contact}, s)
		})
		return len(returning.Actions())
	}
	actionsAt(answerWindow, false)
	if n := actionsAt(time.Minute, true); n != 0 {
		t.Errorf("%d actions at its return", n)
	}
	if n := actionsAt(time.Minute+withdrawAfter+runnersLead+sweepEvery, true); n != 1 {
		t.Errorf("%d actions after the wait, want the proposal of the withdrawal", n)
	}
}

// The worker's node has fallen silent, and the other node has had nothing to propose.
func TestNodeFindsOutThatTheLeaderIsSlowBeforeItDefers(t *testing.T) {
	const step = 100 * time.Millisecond
	for syncTakes, want := range map[Time]Time{0: deferral.After, 600 * time.Millisecond: 1100 * time.Millisecond} {
		r := newRigWith(link.Settings{Defer: true})
		r.connectShard()
		r.login(link.Message{}, 0).pass(time.Second)
		fields := `"application_id":"7","type":2,"token":"t","data":{"name":"x"},`
		r.commitWith(discord.EventInteractionCreate, r.now, fields)
		other := &Host{}
		var syncs []Sync
		var syncEndsAt, deferredAt Time
		for age := Time(0); age < answerWindow && deferredAt == 0; age += step {
			if len(syncs) > 0 && age >= syncEndsAt {
				syncs[0].End(fsm.Result{}, true)
			}
			at := Moment{Now: r.now + age, Wall: r.wall() + age.Milliseconds(), Contact: true}
			r.m.View(func(_ uint64, s *fsm.State) { other.Step(at, s) })
			for _, action := range other.Actions() {
				switch a := action.(type) {
				case Sync:
					syncs = append(syncs, a)
					syncEndsAt = age + syncTakes
				case Propose:
					deferredAt = age
				}
			}
		}
		if deferredAt != want || len(syncs) != 1 {
			t.Errorf("with Syncs of %v: deferred at %v after %d Syncs, want %v", syncTakes, deferredAt, len(syncs), want)
		}
	}
}

// actionsOfOtherNode has the worker run an interaction of a type without an answer, and gives it a record. It returns
// what a node that hasn't run the interaction does within some time.
func (r *rig) actionsOfOtherNode(interactionType int, record deferral.Record, within time.Duration) (all []Action) {
	r.connectShard()
	p := r.login(link.Message{}, 0)
	fields := fmt.Sprintf(`"application_id":"7","type":%d,"token":"t","data":{"name":"x"},`, interactionType)
	r.commitWith(discord.EventInteractionCreate, r.now, fields)
	p.pass(time.Second)
	r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("t"), Now: r.wall(), Record: record})
	other := &Host{}
	for now := Time(0); now <= within; now += sweepEvery {
		r.m.View(func(_ uint64, s *fsm.State) {
			other.Step(Moment{Now: now, Wall: r.wall() + now.Milliseconds(), Contact: true}, s)
		})
		all = append(all, other.Actions()...)
	}
	return all
}

func TestClickThatNoRunnerHasMarkedIsTakenForSkipped(t *testing.T) {
	const click = 3
	record := deferral.Record{Type: deferral.DeferredUpdate, Outcome: deferral.Accepted}
	r := newRigWith(link.Settings{Defer: true})
	if got := r.actionsOfOtherNode(click, record, time.Minute); len(got) != 1 {
		t.Errorf("the node does %+v", got)
	}
}

// Discord has failed the runner's withdrawal. Any other node would list the command as skipped.
func TestRunnerRepeatsItsWithdrawalFirst(t *testing.T) {
	const command = 2
	record := deferral.Record{Type: deferral.Deferred, Outcome: deferral.Accepted, Withdrawn: true}
	r := newRigWith(link.Settings{Defer: true})
	if got := r.actionsOfOtherNode(command, record, withdrawAgainAfter+sweepEvery); len(got) > 0 {
		t.Errorf("the other node does %+v", got)
	}
}
