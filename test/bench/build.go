//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/botnode/botnode/internal/testkit/testproc"
)

// scratch is the folder of this run's programs and clusters.
var scratch string

// errMissing says that something can't be measured on this machine. That ends no run.
var errMissing = errors.New("not available here")

// prepared has the commands of prepare that have succeeded.
var prepared = struct {
	sync.Mutex // held while a command runs
	done       map[string]bool
}{done: map[string]bool{}}

// prepare runs a command in a folder of the repository, once in a run.
func prepare(ctx context.Context, dir, name string, args ...string) error {
	prepared.Lock()
	defer prepared.Unlock()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = dir
	if errors.Is(cmd.Err, exec.ErrNotFound) {
		return fmt.Errorf("%s is %w", name, errMissing)
	}
	key := dir + ": " + cmd.String()
	if prepared.done[key] {
		return nil
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", key, err, out)
	}
	prepared.done[key] = true
	return nil
}

// build builds a package of the module in a folder, and returns the program's path.
func build(ctx context.Context, dir, pkg string) (string, error) {
	bin := filepath.Join(scratch, filepath.Base(filepath.Join(dir, pkg)))
	return bin, prepare(ctx, dir, "go", "build", "-o", bin, pkg)
}

// buildLastRelease builds the stock binary of the last release.
func buildLastRelease(ctx context.Context) (string, error) {
	return buildInLastRelease(ctx, "./cmd/botnode")
}

// buildBotOfLastRelease builds this checkout's test/bench/bot with the framework of the last release.
func buildBotOfLastRelease(ctx context.Context) (string, error) {
	return buildInLastRelease(ctx, "./test/bench/bot")
}

// buildInLastRelease builds a program in the last release from git's history, with this checkout's test/bench/bot.
// testproc.Older won't do, since it turns optimizations off.
func buildInLastRelease(ctx context.Context, pkg string) (string, error) {
	dir := filepath.Join(scratch, testproc.LastRelease)
	// With -trimpath the build cache serves the next run too, whose folder has another name.
	const script = `mkdir -p "$1" && git archive "$0" | tar -xC "$1" && cp test/bench/bot/*.go "$1/test/bench/bot" &&
		go -C "$1" build -trimpath "$2"`
	bin := filepath.Join(dir, filepath.Base(pkg))
	return bin, prepare(ctx, ".", "sh", "-c", script, testproc.LastRelease, dir, pkg)
}
