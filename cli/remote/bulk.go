package remote

import (
	"context"
	"sync"
	"sync/atomic"
)

// BulkConcurrency is how many commands of a bulk operation are in flight at a time. Each command has to be committed to
// the Raft log, and concurrent commands can share one log entry.
const BulkConcurrency = 32

// SendAll calls send for each item, with at most `most` calls running at a time. It returns how many calls reported an
// effect. It stops at the first error, and undoes nothing.
func SendAll[T any](
	ctx context.Context, most int, items []T, send func(context.Context, T) (bool, error),
) (int, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var done, next atomic.Int64
	var wg sync.WaitGroup
	for range min(most, len(items)) {
		wg.Go(func() {
			for i := next.Add(1); i <= int64(len(items)) && ctx.Err() == nil; i = next.Add(1) {
				once, cancel := context.WithTimeout(ctx, CommandTimeout)
				did, err := send(once, items[i-1])
				cancel()
				if err != nil {
					stop(err)
				} else if did {
					done.Add(1)
				}
			}
		})
	}
	wg.Wait()
	return int(done.Load()), context.Cause(ctx)
}
