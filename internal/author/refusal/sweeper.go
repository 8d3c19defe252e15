package refusal

import (
	"context"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// Kept is how long after its event a refused letter is dropped: long enough for a weekend. A refused letter is a dead
// letter that a guild or a user has caused, for example by a missing permission.
const Kept = 72 * time.Hour

const (
	every = time.Second
	// agedEvery is how often the letters are checked for their age while their memory is within its limit.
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
		overLimit := bytes > fsm.RefusedBytes
		ageCheckDue := bytes > 0 && time.Since(swept) > agedEvery
		if overLimit || ageCheckDue {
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

// sweep goes through the dead letters once, and drops the refused letters that are too old. excess is how many bytes of
// memory it has to free by dropping younger ones too.
func sweep(ctx context.Context, n Node, bot string, excess int64) {
	oldest := n.Wall().Add(-Kept).UnixMilli()
	var from uint64
	more := true
	for more && ctx.Err() == nil {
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
				mustGo := excess > 0 || d.Entry.At < oldest
				if d.Refused() && !pending && mustGo {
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
