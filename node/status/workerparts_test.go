package status

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

func TestPlannedRestartOfAManagerIsNoOutage(t *testing.T) {
	m := fsm.NewMachine()
	var workers Workers
	wantState := func(want string, commands ...fsm.Command) {
		t.Helper()
		for _, cmd := range commands {
			results := m.Apply(m.Index()+1, fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})).([]fsm.Result)
			if results[0].Code != fsm.OK {
				t.Fatalf("%T: %+v", cmd, results[0])
			}
		}
		m.View(func(_ uint64, s *fsm.State) {
			if w := workers.Observe(s, s.Bot("b"), time.Now(), true); w.State != want {
				t.Fatalf("the worker is %s, want %s: %+v", w.State, want, w.Parts)
			}
		})
	}
	joe := fsm.NodeRef{ID: "joe", Inc: 1}
	shards, _ := fsm.NewShardList([]int{0}, 1)
	main := fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer}
	part := fsm.ConsumerRef{Bot: "b", Consumer: fsm.PartConsumer(shards)}
	offer := func(id uint64) *fsm.Offer {
		return &fsm.Offer{ConsumerRef: main, Copy: fsm.Copy{ID: id, Node: joe, Supervisor: 1, Exclusive: true}}
	}
	childOf := func(id uint64) *fsm.Offer {
		return &fsm.Offer{ConsumerRef: part, Copy: offer(10 + id).Copy, Shards: shards, Parent: id}
	}
	wantState(api.WorkerStarting, &fsm.Init{ClusterID: "c"}, &fsm.Rules{N: fsm.KnownRules},
		&fsm.Configure{Bot: "b", Config: []byte("{}")}, &fsm.Up{Node: joe}, offer(1), childOf(1))
	wantState(api.WorkerActive, &fsm.BeginCopy{ConsumerRef: part, ID: 11},
		&fsm.UpdateCopy{ConsumerRef: part, ID: 11, State: fsm.CopyReady},
		&fsm.UpdateCopy{ConsumerRef: main, ID: 1, State: fsm.CopyReady, IsManager: true})
	wantState(api.WorkerReplacing, offer(2), &fsm.RestartConsumer{ConsumerRef: main, Version: 1},
		&fsm.UpdateCopy{ConsumerRef: main, ID: 1, State: fsm.CopyGone})
	wantState(api.WorkerReplacing, childOf(2))
}

func TestNoteOfAManagersNextShards(t *testing.T) {
	parts := []api.WorkerPart{{Name: "0", TotalShards: 2}}
	manager := api.WorkerCopy{ID: "a", Node: "joe", State: "active"}
	child := api.WorkerCopy{ID: "b", Node: "joe", State: "active", Part: "0"}
	for name, tt := range map[string]struct {
		parts   []api.WorkerPart
		told    int
		isNoted bool
	}{
		"the bot has grown":               {parts, 2, true},
		"the manager has the new number":  {parts, 4, false},
		"the manager names its own total": {parts, 0, false},
		"one process":                     {nil, 2, false},
	} {
		w := &api.Worker{State: api.WorkerActive, Parts: tt.parts, Copies: []api.WorkerCopy{manager, child}}
		// Each client of discord.js asks at its login, whatever its shards are.
		AddUsage(w, map[string]Report{"joe": {Copies: CopyUsage{0xa: {ShardsTold: tt.told}, 0xb: {ShardsTold: 1}}}})
		f := finder{Facts: Facts{Status: &api.Status{}}}
		f.worker(&api.Bot{Name: "b", Layout: 4, Worker: w})
		_, text := codesAndText(f.notes)
		if len(f.out) > 0 || (len(f.notes) > 0) != tt.isNoted || strings.Contains(text, "2, but gets 4") != tt.isNoted {
			t.Errorf("%s: problems %+v, notes %+v", name, f.out, f.notes)
		}
	}
}
