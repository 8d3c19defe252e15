package start

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// TestSecondSignal ends the node at once if somebody has had the time to mean it. Two
// within a moment are one wish.
func TestSecondSignal(t *testing.T) {
	for after, hard := range map[time.Duration]bool{0: false, 5 * time.Millisecond: false, time.Second: true, 3 * time.Second: true} {
		simtest.Run(t, func(t *testing.T) {
			signals := make(chan os.Signal, 2)
			go func() {
				time.Sleep(after)
				signals <- syscall.SIGTERM
			}()
			r := &running{log: zap.NewNop(), fatal: make(chan error, 1)}
			err := r.shutdown(signals, func(context.Context) error { time.Sleep(4 * time.Second); return nil })
			var own terminal.ExitError
			if got := errors.As(err, &own) && own.Code == errs.ExitFailed; got != hard || !hard && err != nil {
				t.Errorf("after %v: %v", after, err)
			}
		})
	}
}

// TestStopThatHangs: the process ends by itself before its supervisor kills it.
func TestStopThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &running{log: zap.NewNop(), fatal: make(chan error, 1)}
		begun := time.Now()
		err := r.shutdown(nil, func(context.Context) error {
			<-t.Context().Done()
			return nil
		})
		if took := time.Since(begun); !errors.Is(err, errStopHangs) || took >= 30*time.Second {
			t.Errorf("after %v: %v", took, err)
		}
	})
}

func TestFatalWhileStopping(t *testing.T) {
	block := make(chan struct{})
	defer close(block)
	r := &running{log: zap.NewNop(), fatal: make(chan error, 1)}
	r.fatal <- errors.New("disk")
	if err := r.shutdown(nil, func(context.Context) error { <-block; return nil }); err == nil || err.Error() != "disk" {
		t.Errorf("fatal while stopping: %v", err)
	}
}

// TestFatalWhileLeaving: a node that has left its cluster and can't stop, such as on a
// disk that hangs, ends all the same, and doesn't empty a directory that is in use.
func TestFatalWhileLeaving(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := t.TempDir()
		file := filepath.Join(dir, "vote.json")
		must(t, os.WriteFile(file, nil, 0o600))
		r := &running{log: zap.NewNop(), fatal: make(chan error, 1)}
		broken := errors.New("the disk hangs")
		err := r.stopAndWipe(func(context.Context) error {
			r.fatal <- broken
			<-t.Context().Done()
			return nil
		}, dir)
		if !errors.Is(err, broken) {
			t.Errorf("%v, want %v", err, broken)
		}
		if _, err := os.Stat(file); err != nil {
			t.Error(err)
		}
		if err := r.stopAndWipe(func(context.Context) error { return nil }, dir); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the directory isn't fresh: %v", err)
		}
	})
}

// A log that can't be read is reported while the node is being opened, by
// whoever opens it, and that one doesn't come back.
func TestFatalWhileOpening(t *testing.T) {
	r := &running{log: zap.NewNop(), fatal: make(chan error, 1)}
	broken := errors.New("the log can't be read")
	err := r.unlessFatal(func() error {
		r.fatal <- broken
		<-t.Context().Done()
		return nil
	})
	if !errors.Is(err, broken) {
		t.Errorf("%v, want %v", err, broken)
	}
	if err := r.unlessFatal(func() error { return broken }); !errors.Is(err, broken) {
		t.Errorf("%v, want %v", err, broken)
	}
}
