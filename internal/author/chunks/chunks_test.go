package chunks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// journal is a node whose one shard commits events at once.
type journal struct {
	t       *testing.T
	machine *fsm.Machine
	index   uint64
	seq     int64
}

var shard = fsm.ShardKey{Layout: 1}

func newJournal(t *testing.T, config string) *journal {
	j, joe := &journal{t: t, machine: fsm.NewMachine(), seq: 1}, fsm.NodeRef{ID: "joe", Inc: 1}
	j.apply(
		&fsm.Up{Node: joe}, &fsm.Configure{Bot: "b", Config: []byte(config)}, &fsm.Layout{Bot: "b", Total: 1},
		&fsm.Interests{Bot: "b", List: []fsm.Interest{{Type: discord.EventGuildMembersChunk}, {Type: discord.EventRateLimited}}},
		&fsm.Grant{Bot: "b", Shard: shard, To: joe},
		&fsm.Ready{Bot: "b", Shard: shard, Epoch: 1, SID: "s", S: 1, Raw: []byte(`{"user":{"id":"9"},"guilds":[]}`)},
	)
	return j
}

func (j *journal) apply(cmds ...fsm.Command) {
	for _, cmd := range cmds {
		j.index++
		if res := j.machine.Apply(j.index, fsm.EncodeBatch([][]byte{fsm.Encode(1, cmd)})).([]fsm.Result)[0]; res.Code != fsm.OK {
			j.t.Fatalf("%T: %+v", cmd, res)
		}
	}
}

func (j *journal) event(kind, raw string) {
	j.seq++
	j.apply(&fsm.Events{Bot: "b", Shard: shard, Epoch: 1, SID: "s", Prev: j.seq - 1, Evs: []fsm.Event{{S: j.seq, Type: kind, Raw: []byte(raw)}}})
}

func (j *journal) chunk(nonce string, index, count, user int) {
	const raw = `{"guild_id":"7","nonce":%q,"chunk_index":%d,"chunk_count":%d,"members":[{"user":{"id":"%d"}}]}`
	j.event(discord.EventGuildMembersChunk, fmt.Sprintf(raw, nonce, index, count, user))
}

func (j *journal) Bot(name string, f func(*fsm.Bot)) (uint64, error) {
	j.machine.View(func(_ uint64, s *fsm.State) { f(s.Bot(name)) })
	return j.index, nil
}

// Changed never fires: the events are committed by the time ask returns.
func (j *journal) Changed() <-chan struct{} { return nil }

// TestOwnChunksAreCollected: a request that is rate-limited once is sent again, and gets its own chunks, each once.
func TestOwnChunksAreCollected(t *testing.T) {
	t.Parallel()
	j, asked := newJournal(t, "{}"), 0
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	members, err := Collect(ctx, j, "b", func(nonce string) error {
		if asked++; asked == 1 {
			j.event(discord.EventRateLimited, `{"retry_after":0.01,"meta":{"nonce":"`+nonce+`"}}`)
			j.event(discord.EventRateLimited, `{"retry_after":3600,"meta":{"nonce":"another"}}`)
			return nil
		}
		j.chunk(nonce, 0, 2, 11)
		j.chunk("another", 1, 2, 12)
		j.chunk(nonce, 0, 2, 11)
		j.chunk(nonce, 1, 2, 13)
		return nil
	})
	var users []string
	for _, m := range members {
		users = append(users, m.GuildID.String()+"/"+m.User.ID.String())
	}
	if err != nil || asked != 2 || !slices.Equal(users, []string{"7/11", "7/13"}) {
		t.Errorf("users %v after %d requests: %v", users, asked, err)
	}
}

func TestHalfAnAnswerIsAnError(t *testing.T) {
	t.Parallel()
	j := newJournal(t, "{}")
	ctx, cancel := context.WithCancel(t.Context())
	_, err := Collect(ctx, j, "b", func(nonce string) error {
		j.chunk(nonce, 0, 2, 11)
		cancel()
		return nil
	})
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "after 1 chunks") {
		t.Errorf("got %v", err)
	}
}

func TestChunksThatLeftTheJournalAreAnError(t *testing.T) {
	t.Parallel()
	j := newJournal(t, `{"retain_bytes":1000}`)
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	_, err := Collect(ctx, j, "b", func(nonce string) error {
		for user := range 100 {
			j.chunk(nonce, user, 100, user+1)
		}
		return nil
	})
	if !errors.Is(err, errGone) {
		t.Errorf("got %v", err)
	}
}

// View shows a state that is never restored.
func (*journal) View(f func(*fsm.State)) uint64 {
	f(&fsm.State{})
	return 0
}
