package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
)

// noise are bytes that don't compress.
func noise(n int) []byte {
	b := make([]byte, n)
	src := rand.NewChaCha8([32]byte{})
	_, _ = src.Read(b) // never fails
	return b
}

// hoard is shared by all turns: fresh memory takes most of this test's time.
var hoard = sync.OnceValue(func() []byte { return noise(80 * fsm.MaxValue) })

// hoarder writes more at once than an entry takes.
type hoarder struct{}

func (hoarder) Handle(context.Context, shard.Delivery) shard.Outcome {
	all := hoard()
	var out shard.Outcome
	for i := range len(all) / fsm.MaxValue {
		out.Writes = append(out.Writes, fsm.KVChange{Key: fmt.Sprint("hoard/", i), Value: all[i*fsm.MaxValue:][:fsm.MaxValue]})
	}
	return out
}

func (hoarder) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{Attempts: 1} }

// TestTooLargeForTheLog: what a leader takes any node can propose, and what none takes is
// refused at once, on every node alike, instead of being proposed for ever. A handler whose
// writes are too many fails, and its shard goes on.
func TestTooLargeForTheLog(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := labtest.Settled(t, lab.Options{
			Discord: labtest.Unlimited(sim.Options{Shards: 2, MaxConcurrency: 2}),
			Program: handling(discord.EventMessageCreate, "hoarder", hoarder{}),
		}, "joe", "mike")

		var generation uint64
		l.Node("joe").View(func(s *fsm.State) { generation = s.Generation })
		write := func(value []byte) []byte {
			return fsm.Encode(generation,
				&fsm.KVWrite{Bot: "default", ID: 1, Change: fsm.KVChange{Key: "k", Value: value}})
		}
		for what, c := range map[string]struct {
			cmd   []byte
			large bool
		}{
			"as much as an entry takes": {write(noise(16<<20 - 256)), false}, // the state then refuses the value
			"a little more":             {write(noise(16 << 20)), true},
			"more than unpacks":         {write(bytes.Repeat([]byte("x"), 65<<20)), true},
		} {
			for _, id := range l.Living() {
				begun := time.Now()
				res, err := l.Node(id).ProposeRaw(ctx, c.cmd)
				if took := time.Since(begun); c.large && took > 0 {
					t.Errorf("%s, at %s: refused after %v", what, id, took)
				}
				if errors.Is(err, consensus.ErrTooLarge) != c.large || (err != nil) != c.large || ctx.Err() != nil {
					t.Fatalf("%s, at %s: %v %v", what, id, res, err)
				}
				if c.large && !consensus.NotAppended(err) {
					t.Errorf("%s, at %s: whether it was appended isn't sure: %v", what, id, err)
				}
			}
		}

		for i := range 8 { // on shards of both nodes
			_, err := l.Discord().Say(sim.Say{Content: fmt.Sprint("message ", i),
				Guild: l.Discord().Info().Guilds[i%len(l.Discord().Info().Guilds)]})
			must(t, err)
		}
		runners := map[string]bool{}
		wait.Until(t, "every event is a dead letter", func() (all bool) {
			l.Node("joe").View(func(s *fsm.State) {
				b := s.Bot("default")
				for _, d := range b.DeadLetters() {
					if !strings.Contains(d.Err, "too large") {
						t.Errorf("a dead letter says: %s", d.Err)
					}
					runners[fmt.Sprint(d.Entry.Shard.Index)] = true
				}
				pending, _ := b.Pending()
				all = b.DeadCount() == 8 && pending == 0
			})
			return all
		})
		if len(runners) != 2 {
			t.Errorf("events of the shards %v", runners)
		}
	})
}
