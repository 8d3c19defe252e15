package model

import (
	"cmp"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/events/deferral"
)

// TestConversations makes histories of a worker that hands its jobs over, lingers, and has its interactions deferred.
func TestConversations(t *testing.T) {
	o := Options{Seed: *only, Tune: tuneConversations}
	if o.Seed != 0 {
		replay(t, o)
		return
	}
	v, stats := search(*first, cmp.Or(*seeds, conversationHistories()), o)
	if v != nil {
		o.Seed = v.Seed
		replay(t, o)
		return
	}
	t.Logf("%+v", stats)
}

// TestDeathsInEachStage makes further histories of TestConversations, until a process and a node have died in each
// stage. It has no fixed number of them, because any change of the rules gives other histories.
func TestDeathsInEachStage(t *testing.T) {
	const batch, enough = 20, 500
	o := Options{Seed: *only, Tune: tuneConversations}
	if o.Seed != 0 {
		replay(t, o)
		return
	}
	start := *first + uint64(cmp.Or(*seeds, conversationHistories()))
	var total Stats
	for spared(&total) != nil {
		if total.Histories >= enough {
			t.Fatalf("no process or no node has died in the stages %v: %+v", spared(&total), total)
		}
		v, stats := search(start+uint64(total.Histories), batch, o)
		if v != nil {
			o.Seed = v.Seed
			replay(t, o)
			return
		}
		total.add(stats)
		total.Histories += batch
	}
	t.Logf("%+v", total)
}

// conversationHistories is how many histories TestConversations makes by default.
func conversationHistories() int {
	if testing.Short() || raceEnabled {
		return 40
	}
	return 200
}

// TestStops adds stops and resumes to the histories of TestConversations.
func TestStops(t *testing.T) {
	o := Options{Seed: *only, Tune: func(k *Knobs) {
		tuneConversations(k)
		k.Stops = true
	}}
	if o.Seed != 0 {
		replay(t, o)
		return
	}
	n := 40
	if testing.Short() || raceEnabled {
		n = 12
	}
	v, stats := search(*first, cmp.Or(*seeds, n), o)
	if v != nil {
		o.Seed = v.Seed
		replay(t, o)
		return
	}
	if stats.Stops == 0 || stats.Notices == 0 {
		t.Errorf("no stop, or no notice: %+v", stats)
	}
	t.Logf("%d stops, %d notices", stats.Stops, stats.Notices)
}

// TestListenersRunOnce makes the histories of a worker again, with the default for reruns.
func TestListenersRunOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		tune func(*Knobs)
		n    int
	}{"workers": {tuneWorkers, 100}, "conversations": {tuneConversations, 60}} {
		t.Run(name, func(t *testing.T) {
			o := Options{Seed: *only, Tune: func(k *Knobs) {
				tt.tune(k)
				k.RunsOnce = true
			}}
			if o.Seed != 0 {
				replay(t, o)
				return
			}
			n := tt.n
			if testing.Short() || raceEnabled {
				n /= 4
			}
			v, stats := search(*first, cmp.Or(*seeds, n), o)
			if v != nil {
				o.Seed = v.Seed
				replay(t, o)
				return
			}
			if stats.Interrupted == 0 {
				t.Errorf("no listener was interrupted: %+v", stats)
			}
			t.Logf("%d histories with %d events: %d interrupted, %d lost before they began, %d notices",
				stats.Histories, stats.Events, stats.Interrupted, stats.LostUnbegun, stats.InterruptionNotices)
		})
	}
}

// TestAbsences makes the histories of TestConversations again, with the default for worker_replay.
func TestAbsences(t *testing.T) {
	for name, tune := range map[string]func(*Knobs){
		"once":   func(k *Knobs) { k.RunsOnce = true },
		"reruns": func(*Knobs) {},
		"stops":  func(k *Knobs) { k.RunsOnce, k.Stops = true, true },
	} {
		t.Run(name, func(t *testing.T) {
			o := Options{Seed: *only, Tune: func(k *Knobs) {
				tuneConversations(k)
				k.Absences = true
				tune(k)
			}}
			if o.Seed != 0 {
				replay(t, o)
				return
			}
			v, stats := search(*first, cmp.Or(*seeds, conversationHistories()/3), o)
			if v != nil {
				o.Seed = v.Seed
				replay(t, o)
				return
			}
			if stats.Muted == 0 {
				t.Errorf("no event was muted: %+v", stats)
			}
			t.Logf("%d histories with %d events: %d muted", stats.Histories, stats.Events, stats.Muted)
		})
	}
}

// spared returns the stages in which no process has died, or no node.
func spared(stats *Stats) (list []stage) {
	for st := range stages {
		if stats.ProcessDeaths[st] == 0 || stats.NodeDeaths[st] == 0 {
			list = append(list, st)
		}
	}
	return list
}

func tuneConversations(k *Knobs) {
	tuneWorkers(k)
	k.Conversations, k.Chaos, k.Quiet = true, 16*time.Second, k.Quiet+deferral.DeliverWithin
	k.Restore = false
	// Without a session no user is heard.
	k.Budget, k.Intents, k.Swallow, k.Refuse, k.Window = 1000, 0, 0, 0, 30*time.Second
	if k.Calm = k.Programs; k.Calm { // drawn by chance
		k.Faults, k.Loss, k.Dup, k.Limbo, k.Freeze, k.SplitVote, k.Delay = 0, 0, 0, 0, 0, 0, 0
		k.Latency, k.Lag = 3*time.Millisecond, 5*time.Millisecond
	}
}
