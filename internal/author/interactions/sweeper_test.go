package interactions

import (
	"context"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// cluster is a state machine that has each command at once.
type cluster struct {
	*fsm.Machine
	index uint64
}

func (c *cluster) Bot(name string, f func(*fsm.Bot)) (index uint64, err error) {
	c.View(func(i uint64, s *fsm.State) {
		index = i
		f(s.Bot(name))
	})
	return index, nil
}

func (c *cluster) Command(_ context.Context, cmd fsm.Command) (fsm.Result, error) {
	c.index++
	return c.Apply(c.index, fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})).([]fsm.Result)[0], nil
}

// left lists the dead letters by the numbers of their events.
func (c *cluster) left() (s []int64) {
	_, _ = c.Bot("b", func(b *fsm.Bot) {
		for _, d := range b.DeadLetters() {
			s = append(s, d.Entry.S)
		}
	})
	return s
}

// Of the dead letters only those go that are interactions, too old, and skipped by all their
// handlers.
func TestLettersThatNobodyCanAnswerGo(t *testing.T) {
	t.Parallel()
	c := &cluster{Machine: fsm.NewMachine()}
	must := func(cmds ...fsm.Command) {
		t.Helper()
		for _, cmd := range cmds {
			if res, _ := c.Command(t.Context(), cmd); res.Code != fsm.OK {
				t.Fatalf("%T: %+v", cmd, res)
			}
		}
	}
	joe, shard, now := fsm.NodeRef{ID: "joe", Inc: 1}, fsm.ShardKey{Layout: 1}, time.Now().UnixMilli()
	must(
		&fsm.Up{Node: joe}, &fsm.Configure{Bot: "b", Config: []byte("{}")}, &fsm.Layout{Bot: "b", Total: 1},
		&fsm.Interests{Bot: "b", List: []fsm.Interest{
			{Type: "INTERACTION_CREATE", Handlers: []string{"plain"}}, {Type: "MESSAGE_CREATE", Handlers: []string{"plain"}},
		}},
		&fsm.Grant{Bot: "b", Shard: shard, To: joe},
		&fsm.Ready{Bot: "b", Shard: shard, Epoch: 1, SID: "s", URL: "wss://a", S: 1, At: now, Raw: []byte(`{"user":{"id":"9"},"guilds":[]}`)},
	)
	for i, e := range []struct {
		kind string
		at   int64
	}{
		{"INTERACTION_CREATE", now - 16*60_000}, {"MESSAGE_CREATE", now - 16*60_000},
		{"INTERACTION_CREATE", now - 14*60_000}, // it may have been deferred
		{"INTERACTION_CREATE", now - 16*60_000},
	} {
		s := int64(i + 2)
		must(&fsm.Events{Bot: "b", Shard: shard, Epoch: 1, SID: "s", Prev: s - 1, At: e.at, Evs: []fsm.Event{{S: s, Type: e.kind, Raw: []byte("{}")}}})
		var entry *fsm.Entry
		_, _ = c.Bot("b", func(b *fsm.Bot) {
			for e := range b.PendingEntries() {
				entry = e
			}
		})
		must(&fsm.Fail{Bot: "b", Shard: shard, Pos: entry.Pos, Runner: joe, Failed: []fsm.HandlerError{{Handler: "plain", Err: "no", Limit: 1}}})
	}
	patient := int64(5)
	l := Sweeper{Bot: "b", Node: c, Log: zap.NewNop(), Expired: func(_ string, e *fsm.Entry, now time.Time) bool {
		return e.S != patient && Expired(e, now)
	}}
	if n := l.drop(t.Context()); n != 1 || !slices.Equal(c.left(), []int64{3, 4, 5}) {
		t.Errorf("%d dropped, left are those of the events %v", n, c.left())
	}
}
