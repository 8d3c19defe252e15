package status

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// TestTimers: what is due and has no function is stuck, once a minute has passed and if the
// bot runs at all.
func TestTimers(t *testing.T) {
	m, index := fsm.NewMachine(), uint64(0)
	do := func(cmds ...fsm.Command) {
		t.Helper()
		for _, c := range cmds {
			index++
			var gen uint64
			m.View(func(_ uint64, s *fsm.State) { gen = s.Generation })
			if rs, _ := m.Apply(index, fsm.EncodeBatch([][]byte{fsm.Encode(gen, c)})).([]fsm.Result); len(rs) != 1 || rs[0].Code != fsm.OK {
				t.Fatalf("%T: %+v", c, rs)
			}
		}
	}
	const due = 1_000_000
	mike := fsm.NodeRef{ID: "mike", Inc: 1}
	do(&fsm.Init{ClusterID: "c1"}, &fsm.Rules{N: fsm.KnownRules}, &fsm.Configure{Bot: "b", Config: []byte(`{}`)}, &fsm.Layout{Bot: "b", Total: 1},
		&fsm.RegisterHandlers{Node: mike, Bots: []fsm.BotHandlers{{Bot: "b", Handlers: []fsm.Interest{{Type: fsm.EventTimer, Handlers: []string{"unban"}}}}}}, &fsm.Up{Node: mike})
	for i, function := range []string{"unban", "lottery", "lottery"} {
		do(&fsm.KVWrite{Bot: "b", ID: uint64(i + 1), Change: fsm.KVChange{Key: fsm.TimerKey(function, string(rune('a'+i))), Expires: due + int64(i)}})
	}
	check := func(name string, after time.Duration, want api.BotTimers) {
		t.Helper()
		m.View(func(_ uint64, s *fsm.State) {
			if got := Timers(s, s.Bot("b"), time.UnixMilli(due).Add(after)); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %+v, want %+v", name, got, want)
			}
		})
	}
	check("nobody has the shard", time.Hour, api.BotTimers{Waiting: 3, NextMS: due})
	do(&fsm.Grant{Bot: "b", Shard: fsm.ShardKey{Layout: 1}, To: mike})
	check("due for a while", 59*time.Second, api.BotTimers{Waiting: 3, NextMS: due})
	check("due for long", 61*time.Second, api.BotTimers{Waiting: 3, NextMS: due, Stuck: []string{"lottery"}})
}

// TestStuckTimersAreAProblem, with the command that ends it.
func TestStuckTimersAreAProblem(t *testing.T) {
	f := finder{}
	f.timers(&api.Bot{Name: "b", Timers: api.BotTimers{Waiting: 3}})
	if len(f.out) != 0 {
		t.Errorf("%+v", f.out)
	}
	f.timers(&api.Bot{Name: "b", Timers: api.BotTimers{Stuck: []string{"lottery", "raffle"}}})
	if len(f.out) != 1 || f.out[0].Code != "timers_stuck" || !strings.Contains(f.out[0].Message, "lottery, raffle") || !strings.Contains(f.out[0].Hint, "`botnode timer cancel lottery --all`") {
		t.Errorf("%+v", f.out)
	}
}
