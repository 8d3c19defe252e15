package shard

import (
	"fmt"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// presences returns the statuses that a simulated Discord was told, and how many it ignored.
func presences(d *sim.Server) (shown []string, ignored int) {
	for _, s := range d.Ledger().Sessions() {
		for _, n := range s.Notes {
			switch n.What {
			case "presence":
				shown = append(shown, n.More)
			case "presence_ignored":
				ignored++
			}
		}
	}
	return shown, ignored
}

// TestPresenceIsNotChangedTooOften: Discord ignores the sixth change in 20 s. The last one is to
// show all the same.
func TestPresenceIsNotChangedTooOften(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		_, p, d := connected(t)
		status := []string{"idle", "dnd"}
		rev := uint64(0)
		set := func(status string) {
			p.do(&fsm.Presence{Bot: "default", Rev: rev, Shard: fsm.AllShards,
				Raw: fmt.Appendf(nil, `{"since":%d,"activities":[],"status":%q,"afk":false}`, rev, status)})
			rev++
		}
		for i := range presenceChanges {
			set(status[i%2])
			wait.Until(t, "it is shown", func() bool { shown, _ := presences(d); return len(shown) == i+1 })
		}
		for i := range 20 {
			set(status[i%2])
		}
		set("invisible")
		time.Sleep(presenceWindow + time.Second)
		shown, ignored := presences(d)
		if ignored > 0 || len(shown) != presenceChanges+1 || shown[presenceChanges] != "invisible" {
			t.Errorf("told %v, and %d were ignored", shown, ignored)
		}
	})
}

// TestOldPresenceEndsNoSession: a version before kept presences without activities.
func TestOldPresenceEndsNoSession(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		m, p, d := connected(t)
		sid := session(m)
		p.do(&fsm.Presence{Bot: "default", Shard: fsm.AllShards, Raw: []byte(`{"status":"idle","activities":null}`)})
		wait.Until(t, "it is shown", func() bool { shown, _ := presences(d); return len(shown) == 1 })
		if session(m) != sid || len(d.LiveSessions()) != 1 {
			t.Error("the session is over")
		}
		m.o.Machine.View(func(_ uint64, s *fsm.State) {
			if got := string(identifyOf(s.Bot("default"),
				testShard).Presence); got != `{"since":null,"activities":[],"status":"idle","afk":false}` {
				t.Errorf("IDENTIFY has %s", got)
			}
		})
	})
}
