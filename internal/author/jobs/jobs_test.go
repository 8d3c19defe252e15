package jobs

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/fsm"
)

// start returns jobs, and how often their log has a code.
func start() (j *Jobs, said func(code string) int) {
	core, logs := observer.New(zapcore.InfoLevel)
	log := zap.New(core)
	return New(func() *zap.Logger { return log }), func(code string) int {
		return logs.FilterField(zap.String("code", code)).Len()
	}
}

// A hook at a shard's coming has until the shard goes; one at its going has five seconds.
func TestHooksHaveTheirTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, said := start()
		begun := time.Now()
		ended := make(map[string]time.Duration)
		hook := func(name string) []Hook {
			return []Hook{func(ctx context.Context) error {
				<-ctx.Done()
				ended[name] = time.Since(begun)
				return ctx.Err()
			}}
		}
		k := fsm.ShardKey{Layout: 1}
		j.Live(k, hook("start"))
		time.Sleep(time.Minute)
		j.Gone(k, nil)
		synctest.Wait()
		j.Gone(k, hook("stop"))
		j.Close()
		if ended["start"] != time.Minute || ended["stop"] != time.Minute+stopTimeout {
			t.Errorf("ended after %v", ended)
		}
		if n := said("hook_failed"); n != 1 {
			t.Errorf("%d hooks have failed, want the one that ran out of time", n)
		}
	})
}

func TestPanicsOfHooksAreErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, said := start()
		j.Live(fsm.ShardKey{}, []Hook{func(context.Context) error { panic("no") }})
		j.Close()
		if said("hook_failed") != 1 {
			t.Error("nothing is said of it")
		}
	})
}

// Work that fails is done again after a second, and then after twice the time each.
func TestFailedWorkIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, said := start()
		begun := time.Now()
		var runs []time.Duration
		j.Repeat("job", func(ctx context.Context) error {
			return Once(ctx, "job", func() error {
				if runs = append(runs, time.Since(begun)); len(runs) == 1 {
					return errors.New("no")
				}
				if len(runs) == 2 {
					panic("no")
				}
				return nil
			})
		})
		time.Sleep(time.Hour)
		j.Close()
		if len(runs) != 3 || runs[1] != time.Second || runs[2] != 3*time.Second || said("leader_job_failed") != 2 {
			t.Errorf("run after %v, %d failures logged", runs, said("leader_job_failed"))
		}
	})
}

// A hook that ignores its context doesn't keep the process.
func TestCloseLeavesWhatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, said := start()
		release := make(chan struct{})
		j.Go(func() { <-release })
		begun := time.Now()
		j.Close()
		if took := time.Since(begun); took != stopTimeout+time.Second || said("handler_hangs") != 1 {
			t.Errorf("closed after %v, said %d times", took, said("handler_hangs"))
		}
		close(release)
	})
}
