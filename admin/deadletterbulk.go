package admin

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// deadLetterBatch is how many dead letters are retried or dropped together. The commands of a batch share entries of
// the Raft log, and new events never wait behind more than one batch.
const deadLetterBatch = 500

func retryDeadLetters(q *request) error { return q.deadLetters(true) }

func dropDeadLetters(q *request) error { return q.deadLetters(false) }

// deadLetters retries or drops the dead letters that the filter selects at the start, so an event that fails again
// isn't retried twice. It goes on if the client disconnects, stops at the first error, and undoes nothing.
func (q *request) deadLetters(retry bool) error {
	if err := q.onlyParameters("group", "handler", "guild"); err != nil { // a misspelt filter would select all
		return err
	}
	f, err := q.letterFilter()
	if err != nil {
		return err
	}
	for _, name := range []string{"group", "handler", "guild"} {
		if query := q.URL.Query(); query.Has(name) && query.Get(name) == "" {
			return errs.WithHint(fmt.Errorf("%w: parameter %s is empty", errs.ErrBadRequest, name),
				"omit the parameter to select all dead letters")
		}
	}
	q.clearDeadlines()
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return err
	}
	positions, counts, err := q.selectLetters(f, retry)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(positions, deadLetterBatch) {
		done, err := q.commitLetters(fsm.ResolveDeadLetter{Bot: f.bot, Retry: retry}, batch)
		counts.Done += done
		if err != nil {
			return fmt.Errorf("stopped after %d of %d dead letters: %w", counts.Done, len(positions), err)
		}
	}
	q.extendDeadline()
	return q.json(counts)
}

// selectLetters returns the positions to retry or drop, and counts the letters that have to stay.
func (q *request) selectLetters(f letterFilter, retry bool) (positions []uint64, kept api.DeadLetterCounts, err error) {
	ofWorker := func(handler string) bool { return strings.HasPrefix(handler, fsm.ConsumerHandler) }
	err = q.eachDeadLetter(f, 0, func(d *fsm.DeadLetter) bool {
		switch {
		case retry && slices.ContainsFunc(d.Entry.Handlers, ofWorker):
			kept.OfWorker++
		case !retry && f.handler != "" && len(d.Entry.Handlers) > 1:
			kept.Shared++
		default:
			positions = append(positions, d.Entry.Pos)
		}
		return true
	})
	return positions, kept, err
}

// commitLetters proposes cmd for all positions concurrently, and returns how many of the positions still had a dead
// letter.
func (q *request) commitLetters(cmd fsm.ResolveDeadLetter, positions []uint64) (done int, err error) {
	var mu sync.Mutex // guards the results
	var wg sync.WaitGroup
	for _, pos := range positions {
		own := cmd
		own.Pos = pos
		wg.Go(func() {
			res, failed := q.state.Command(q.shutdown, &own)
			mu.Lock()
			defer mu.Unlock()
			if failed != nil {
				err = failed
			} else if res.Code != fsm.Old {
				done++
			}
		})
	}
	wg.Wait()
	return done, err
}
