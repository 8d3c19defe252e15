package protocol

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/botnode/botnode/fsm"
)

// shortJournal is a bot whose journal keeps only a few events.
type shortJournal struct {
	*rig
	shard fsm.ShardKey
}

func newShortJournal(t *testing.T) *shortJournal {
	j := &shortJournal{rig: &rig{m: fsm.NewMachine()}, shard: fsm.ShardKey{Layout: 1}}
	node := fsm.NodeRef{ID: "a", Inc: 1}
	worker := fsm.ConsumerRef{Bot: "default", Consumer: fsm.WorkerConsumer}
	for _, cmd := range []fsm.Command{
		&fsm.Init{ClusterID: "test"}, &fsm.Rules{N: fsm.KnownRules}, &fsm.Up{Node: node, Weight: 1},
		&fsm.Configure{Bot: "default", Config: []byte(`{"retain_bytes":1000,"catch_up_bytes":4000}`)},
		&fsm.Layout{Bot: "default", Total: 1}, &fsm.Grant{Bot: "default", Shard: j.shard, To: node},
		&fsm.Ready{Bot: "default", Shard: j.shard, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"user":{"id":"9"}}`)},
		&fsm.Offer{ConsumerRef: worker, Copy: fsm.Copy{ID: 1, Node: node, Supervisor: 1, Where: "a"}},
		&fsm.BeginCopy{ConsumerRef: worker, ID: 1, Intents: 513},
	} {
		if res := j.apply(cmd); res.Code != fsm.OK {
			t.Fatalf("%T: %+v", cmd, res)
		}
	}
	j.seq = 1
	return j
}

func (j *shortJournal) add(events int) {
	for range events {
		raw := fmt.Appendf(nil, `{"id":"%d","channel_id":"2"}`, j.seq)
		j.apply(&fsm.Events{
			Bot: "default", Shard: j.shard, Epoch: 1, SID: "s", Prev: j.seq,
			Evs: []fsm.Event{{S: j.seq + 1, Type: "MESSAGE_CREATE", Raw: raw}},
		})
		j.seq++
	}
}

// page reads like a step of a copy does.
func (j *shortJournal) page(c *cursor) (p page) {
	j.m.View(func(_ uint64, s *fsm.State) {
		b := s.Bot("default")
		c.keepUnread(b)
		if p = c.emptyPage(b); !p.lost {
			p.fill(b)
		}
	})
	return p
}

func (j *shortJournal) cursorAtEnd() *cursor {
	c := &cursor{}
	j.m.View(func(_ uint64, s *fsm.State) { c.set(Origin{From: s.Bot("default").LastPos}) })
	return c
}

func TestAStartingCopyKeepsWhatTheJournalDrops(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	j := newShortJournal(t)
	c := j.cursorAtEnd()
	mostDropped := 0
	for step := range 600 {
		j.add(r.IntN(5))
		p := j.page(c)
		if p.lost {
			t.Fatalf("step %d: the event after %d is lost", step, c.read)
		}
		for i, e := range p.entries {
			if want := c.read + uint64(i) + 1; e.Pos != want {
				t.Fatalf("step %d: event %d in place of %d", step, e.Pos, want)
			}
		}
		mostDropped = max(mostDropped, len(p.dropped))
		if hasStarted := step > 200; hasStarted {
			c.read += uint64(min(r.IntN(12), len(p.entries)))
		}
	}
	if mostDropped <= PageSize || len(c.unread) > 20 {
		t.Errorf("the journal had dropped %d events at most, and %d are still kept", mostDropped, len(c.unread))
	}
}

func TestWhenACursorLosesEvents(t *testing.T) {
	for name, c := range map[string]struct {
		caughtUp      bool
		eventsPerStep int
	}{
		"it has caught up before":            {true, 1},
		"they come and go between two steps": {false, 100},
	} {
		j := newShortJournal(t)
		cursor := j.cursorAtEnd()
		cursor.caughtUp = c.caughtUp
		for range 100 / c.eventsPerStep {
			j.page(cursor)
			j.add(c.eventsPerStep)
		}
		if p := j.page(cursor); !p.lost || len(cursor.unread) > 0 {
			t.Errorf("%s: lost is %v, and %d events are kept", name, p.lost, len(cursor.unread))
		}
	}
}
