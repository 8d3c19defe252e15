// Package jobs runs a program's work outside its handlers: hooks for shards that arrive or leave,
// and jobs that are retried after a failure. All of it ends with the node.
package jobs

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
)

// stopTimeout bounds each hook that runs when a shard leaves, and all hooks of Finish together.
const stopTimeout = 5 * time.Second

// Bounds of Repeat's backoff after an error.
const (
	retryFirst = time.Second
	retryMax   = time.Minute
)

// Jobs runs the hooks and jobs of one bot on one node.
type Jobs struct {
	log  func() *zap.Logger
	ctx  context.Context // ends with the node
	stop context.CancelFunc
	wg   sync.WaitGroup
	once sync.Once // makes Close run once

	mu   sync.Mutex // guards here
	here map[fsm.ShardKey]context.CancelFunc
}

// New returns an idle Jobs. log returns the logger to use.
func New(log func() *zap.Logger) *Jobs {
	j := &Jobs{log: log, here: make(map[fsm.ShardKey]context.CancelFunc)}
	j.ctx, j.stop = context.WithCancel(context.Background())
	return j
}

// Go runs f, which Close waits for.
func (j *Jobs) Go(f func()) { j.wg.Go(f) }

// Hook is a function of the program that runs when a shard comes or goes.
type Hook func(context.Context) error

// Live runs hooks for a shard that has arrived on this node. Their context ends when the shard leaves.
func (j *Jobs) Live(k fsm.ShardKey, hooks []Hook) {
	ctx, cancel := context.WithCancel(j.ctx)
	j.mu.Lock()
	j.here[k] = cancel
	j.mu.Unlock()
	for _, f := range hooks {
		j.wg.Go(func() { j.hook(ctx, "start", f) })
	}
}

// Gone runs hooks for a shard that has gone from this node.
func (j *Jobs) Gone(k fsm.ShardKey, hooks []Hook) {
	j.mu.Lock()
	if cancel := j.here[k]; cancel != nil {
		cancel()
	}
	delete(j.here, k)
	j.mu.Unlock()
	for _, f := range hooks {
		j.wg.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
			defer cancel()
			j.hook(ctx, "stop", f)
		})
	}
}

func (j *Jobs) hook(ctx context.Context, what string, f Hook) {
	err := Guard(what, func() error { return f(ctx) })
	if err != nil && !errors.Is(err, context.Canceled) {
		j.log().Warn("one of the bot's lifecycle hooks failed", zap.String("code", "hook_failed"),
			zap.String("hook", what), zap.Error(err))
	}
}

// Repeat runs f in a loop until the node ends, with a backoff after each failure.
func (j *Jobs) Repeat(job string, f func(context.Context) error) {
	j.wg.Go(func() {
		for wait := retryFirst; j.ctx.Err() == nil; {
			err := f(j.ctx)
			if err == nil || j.ctx.Err() != nil {
				wait = retryFirst
				continue
			}
			j.log().Warn("LeaderOnly job failed; retrying", zap.String("code", "leader_job_failed"),
				zap.String("job", job), zap.Duration("again_in", wait), zap.Error(err))
			select {
			case <-time.After(wait):
				wait = min(2*wait, retryMax)
			case <-j.ctx.Done():
			}
		}
	})
}

// Once runs f and returns its error. If f succeeds, Once blocks until ctx ends, so that the job
// isn't started again before then.
func Once(ctx context.Context, job string, f func() error) error {
	err := Guard("leader job "+job, f)
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// Guard turns a panic of the program into an error.
func Guard(what string, f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s panicked: %v", what, p)
		}
	}()
	return f()
}

// Finish ends all jobs, and then runs hooks one after the other.
func (j *Jobs) Finish(ctx context.Context, hooks []Hook) {
	j.Close()
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	// Wait for the hooks even if ctx has ended already: they free what the next node in this process needs.
	limit, done := context.WithTimeout(context.Background(), stopTimeout+time.Second)
	defer done()
	go func() {
		defer done()
		for _, f := range hooks {
			j.hook(ctx, "close", f)
		}
	}()
	<-limit.Done()
	if errors.Is(limit.Err(), context.DeadlineExceeded) {
		j.log().Warn("timed out waiting for OnClose to return", zap.String("code", "handler_hangs"))
	}
}

// Close cancels all jobs and waits for them, with a timeout: a hook that ignores its context must
// not keep the process alive.
func (j *Jobs) Close() { j.once.Do(j.close) }

func (j *Jobs) close() {
	j.stop()
	all := make(chan struct{})
	go func() {
		j.wg.Wait()
		close(all)
	}()
	select {
	case <-all:
	case <-time.After(stopTimeout + time.Second):
		j.log().Warn("timed out waiting for one of the bot's hooks or LeaderOnly jobs to return",
			zap.String("code", "handler_hangs"))
	}
}
