package refusal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/botnode/botnode/fsm"
)

// cluster is a state machine that has each command at once. Its bot "b" has the handlers "a" and "b".
type cluster struct {
	*fsm.Machine
	t     *testing.T
	mu    sync.Mutex // guards index
	index uint64
	s     int64
}

var (
	joe   = fsm.NodeRef{ID: "joe", Inc: 1}
	shard = fsm.ShardKey{Layout: 1}
)

func newCluster(t *testing.T) *cluster {
	c := &cluster{Machine: fsm.NewMachine(), t: t, s: 1}
	c.must(
		&fsm.Up{Node: joe}, &fsm.Configure{Bot: "b", Config: []byte("{}")}, &fsm.Layout{Bot: "b", Total: 1},
		&fsm.Interests{Bot: "b", List: []fsm.Interest{{Type: "TYPING_START", Handlers: []string{"a", "b"}}}},
		&fsm.Grant{Bot: "b", Shard: shard, To: joe},
		&fsm.Ready{Bot: "b", Shard: shard, Epoch: 1, SID: "s", URL: "wss://a", S: 1, Raw: []byte(`{"guilds":[]}`)},
	)
	return c
}

func (c *cluster) Wall() time.Time { return time.Now() }

func (c *cluster) Bot(name string, f func(*fsm.Bot)) (uint64, error) {
	c.View(func(_ uint64, s *fsm.State) { f(s.Bot(name)) })
	return 0, nil
}

func (c *cluster) Command(_ context.Context, cmd fsm.Command) (fsm.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	return c.Apply(c.index, fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})).([]fsm.Result)[0], nil
}

func (c *cluster) must(cmds ...fsm.Command) {
	c.t.Helper()
	for _, cmd := range cmds {
		if res, _ := c.Command(c.t.Context(), cmd); res.Code != fsm.OK {
			c.t.Fatalf("%T: %+v", cmd, res)
		}
	}
}

// giveUp adds an event of a size, which the handlers give up with the errors.
func (c *cluster) giveUp(size int, errs ...string) {
	c.s++
	event := fsm.Event{S: c.s, Type: "TYPING_START", Raw: fmt.Appendf(nil, `{"a":%q}`, strings.Repeat(".", size))}
	c.must(&fsm.Events{
		Bot: "b", Shard: shard, Epoch: 1, SID: "s", Prev: c.s - 1, At: time.Now().UnixMilli(), Evs: []fsm.Event{event},
	})
	fail := &fsm.Fail{Bot: "b", Shard: shard, Runner: joe}
	_, _ = c.Bot("b", func(b *fsm.Bot) { fail.Pos = b.LastPos })
	for i, err := range errs {
		fail.Failed = append(fail.Failed, fsm.HandlerError{Handler: string(rune('a' + i)), Err: err, Limit: 1})
	}
	c.must(fail)
}

// left lists the dead letters by the numbers of their events.
func (c *cluster) left() (s []int64, backlog int64) {
	_, _ = c.Bot("b", func(b *fsm.Bot) {
		for _, d := range b.DeadLetters() {
			s = append(s, d.Entry.S)
		}
		backlog = b.BacklogBytes()
	})
	return s, backlog
}

const refused = fsm.RefusedMark + "no"

func TestOnlyOldRefusedLettersGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.giveUp(1, refused, refused) // event 2
		c.giveUp(1, refused, "a bug")
		c.giveUp(1, "a bug", refused)
		c.giveUp(1, refused) // the other handler still has it
		time.Sleep(Kept - time.Minute)
		c.giveUp(1, refused, refused)
		go Sweep(t.Context(), c, "b")
		synctest.Wait()
		if left, _ := c.left(); len(left) != 5 {
			t.Errorf("before their time, left are %v", left)
		}
		time.Sleep(3 * time.Minute)
		if left, _ := c.left(); !slices.Equal(left, []int64{3, 4, 5, 6}) {
			t.Errorf("left are %v", left)
		}
	})
}

func TestRefusedLettersAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 32 << 10
		c := newCluster(t)
		for range fsm.RefusedBytes / size {
			c.giveUp(size, refused, refused)
		}
		if _, backlog := c.left(); backlog != 0 {
			t.Errorf("they take %d bytes of the backlog", backlog)
		}
		for range fsm.RefusedBytes / size {
			c.giveUp(size, refused, refused)
		}
		if _, backlog := c.left(); backlog == 0 {
			t.Error("nothing bounds them while nobody drops them")
		}
		go Sweep(t.Context(), c, "b")
		synctest.Wait()
		left, backlog := c.left()
		if n := len(left); backlog != 0 || n*size > fsm.RefusedBytes || n*size < fsm.RefusedBytes*9/10 ||
			left[n-1] != c.s {
			t.Errorf("%d are left, and %d bytes of backlog", n, backlog)
		}
	})
}
