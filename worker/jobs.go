package worker

import (
	"context"
	"time"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// helpersEndWithin is how long the processes that an exec's command has left may take to end by themselves. A
	// helper such as esbuild's ends when it notices that its parent has, and is no job.
	helpersEndWithin = 500 * time.Millisecond
	// lookEvery is the time between two looks at those processes.
	lookEvery = 20 * time.Millisecond
)

// countJobs returns how many processes an exec's command has left in the background. The command has ended.
func (p *commandProgram) countJobs() (jobs int) {
	ctx, cancel := context.WithTimeout(context.Background(), helpersEndWithin)
	defer cancel()
	emptyLooks := 0
	_ = pause.Poll(ctx, lookEvery, func() bool { // after the time is over, jobs has the last count
		if jobs = p.tree.countOthers(); jobs == 0 {
			emptyLooks++
		}
		// One look may miss a process that is just loading its program, and has no environment to be known by.
		return jobs == 0 && emptyLooks >= 2
	})
	return jobs
}
