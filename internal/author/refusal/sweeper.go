package refusal

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// Kept is how long after its event a refused letter is dropped: long enough for a weekend.
const Kept = 72 * time.Hour

const (
	every = time.Second
	// agedEvery is how often the letters are read although they are within their memory.
	agedEvery = time.Minute
	// page is how many letters are read in one view of the state. They are dropped together, so that their commands
	// share entries of the log.
	page = 500
)

// Node has a bot's dead letters.
type Node interface {
	// Bot shows a bot's state on this node.
	Bot(name string, f func(*fsm.Bot)) (uint64, error)
	// Command proposes a command and waits for its result.
	Command(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
	// Wall reads the clock by which events get their age.
	Wall() time.Time
}

// Sweep drops a bot's refused letters until ctx ends: those that are older than Kept, and the oldest ones
// while they take more than fsm.RefusedBytes.
func Sweep(ctx context.Context, n Node, bot string) {
	tick := pause.NewTicker(every)
	defer tick.Stop()
	var swept time.Time
	for {
		var bytes int64
		_, _ = n.Bot(bot, func(b *fsm.Bot) { _, bytes = b.RefusedLetters() })
		if bytes > fsm.RefusedBytes || bytes > 0 && time.Since(swept) > agedEvery {
			sweep(ctx, n, bot, bytes-fsm.RefusedBytes)
			swept = time.Now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// sweep goes through the letters once. excess is the memory to free.
func sweep(ctx context.Context, n Node, bot string, excess int64) {
	oldest := n.Wall().Add(-Kept).UnixMilli()
	for from, more := uint64(0), true; more && ctx.Err() == nil; {
		var found []uint64
		more = false
		_, _ = n.Bot(bot, func(b *fsm.Bot) {
			seen := 0
			for d := range b.DeadLettersFrom(from) {
				seen++
				if seen > page {
					from = d.Entry.Pos
					more = true
					return
				}
				// While another handler has the event, it may add a failure of its own to the letter.
				_, pending := b.Entry(d.Entry.Shard, d.Entry.Pos)
				if d.Refused() && !pending && (excess > 0 || d.Entry.At < oldest) {
					found = append(found, d.Entry.Pos)
					excess -= d.Memory()
				}
			}
		})
		var drops sync.WaitGroup
		for _, pos := range found {
			// After an error the next sweep finds what is left.
			drops.Go(func() { _, _ = n.Command(ctx, &fsm.ResolveDeadLetter{Bot: bot, Pos: pos}) })
		}
		drops.Wait()
	}
}
