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

// buildLastRelease builds the stock binary of the last release from git's history. testproc.Older won't do, since it
// turns optimizations off.
func buildLastRelease(ctx context.Context) (string, error) {
	dir := filepath.Join(scratch, testproc.LastRelease)
	// With -trimpath the build cache serves the next run too, whose folder has another name.
	const script = `mkdir -p "$1" && git archive "$0" | tar -xC "$1" && go -C "$1" build -trimpath ./cmd/botnode`
	return filepath.Join(dir, "botnode"), prepare(ctx, ".", "sh", "-c", script, testproc.LastRelease, dir)
}
