// Package files (not public API) replicates the files that --files names. It writes them out before a worker starts,
// and commits what the worker writes before others learn of it. docs/design/files.md explains why that is sound.
//
// It treats files as bytes, and takes none of SQLite's locks. A "path" is that of a file in the fileset.Set, and a
// "location" is an absolute one on this machine. The "home" is the node's working directory.
package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/worker"
)

// Cluster is the node.
type Cluster interface {
	worker.Cluster
	// Propose is Apply without the wait for this node's own state, which would cost each answer a round trip.
	Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
}

// Options configure a Keeper.
type Options struct {
	Cluster Cluster
	Bot     string
	// Home is the node's working directory. Its links are followed anew at each start.
	Home   string
	Paths  Paths
	Logger *zap.Logger

	times times
}

type times struct {
	tick    time.Duration // between two cuts that nobody waits for
	open    time.Duration // a file that stays open for so long is held open
	stalled time.Duration // a truncated file that doesn't grow for so long holds no answer any more
	rewrite time.Duration // nor does one that has grown for so long
	cut     time.Duration // files that can't be read within this time are unreplicated
}

var defaultTimes = times{
	tick: time.Second, open: 250 * time.Millisecond, stalled: time.Second,
	rewrite: 10 * time.Second, cut: 15 * time.Second,
}

var errClaimLost = errors.New("this node no longer has the worker's files: another has taken them over, " +
	"or they were restored")

// Keeper keeps the files of one node's worker. Its methods are safe for concurrent use.
type Keeper struct {
	o       Options
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	opening chan struct{}          // full during an Open
	current atomic.Pointer[folder] // the last one that was opened
}

var _ worker.Keeper = (*Keeper)(nil)

// New returns a keeper, which touches nothing before Open.
func New(o Options) *Keeper {
	o.times = cmp.Or(o.times, defaultTimes)
	k := &Keeper{o: o, opening: make(chan struct{}, 1)}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	return k
}

// Open implements worker.Keeper. After it the files on the disk are the cluster's.
func (k *Keeper) Open(ctx context.Context, at *worker.Place) (worker.Run, error) {
	select {
	case k.opening <- struct{}{}:
		defer func() { <-k.opening }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	r, err := k.open(ctx, at.Dir)
	if err != nil {
		return nil, fmt.Errorf("--files: %w", err)
	}
	return r, nil
}

func (k *Keeper) open(ctx context.Context, dir string) (*run, error) {
	home, err := filepath.Abs(k.o.Home)
	if err != nil {
		return nil, err
	}
	home = resolve(home)
	r := &run{dir: resolve(cmp.Or(dir, home))}
	if err := k.o.Cluster.Sync(ctx); err != nil {
		return nil, err
	}
	if f := k.current.Load(); f != nil {
		if f.addUser() {
			if err := f.join(ctx, r, home); !errors.Is(err, errEnding) {
				return r, err
			}
		}
		if err := await(ctx, f.ended); err != nil {
			return nil, err
		}
	}
	f, err := newFolder(&k.o, home)
	if err != nil {
		return nil, err
	}
	if err := f.open(ctx, r); err != nil {
		f.watcher.close()
		return nil, err
	}
	k.current.Store(f)
	go f.serve(k.ctx)
	return r, f.begin(ctx, r)
}

// Commit returns when all that was written before the call is committed, or the cluster has recorded that it won't be.
// The work goes on if ctx ends first.
func (k *Keeper) Commit(ctx context.Context) error {
	f := k.current.Load()
	if f == nil {
		return errClaimLost
	}
	return f.commit(ctx)
}

// WarnOfOldRules logs why the worker doesn't start in a cluster that can't store files yet. It returns when that is
// said or untrue.
func (k *Keeper) WarnOfOldRules(ctx context.Context) {
	const looks = 5 // a leader raises the rules a moment after the last node's upgrade
	for refused := 0; refused < looks; {
		allowed := false
		k.o.Cluster.View(func(s *fsm.State) { allowed = s.Allows(fsm.KindClaimFiles) })
		if allowed || pause.For(ctx, k.o.times.tick) != nil {
			return
		}
		if k.o.Cluster.Sync(ctx) == nil {
			refused++
		}
	}
	k.o.Logger.Warn("the worker doesn't start on this node, since the cluster's rules are too old for --files: "+
		"upgrade all nodes, and run `botnode upgrade finalize` if the rules are held",
		zap.String("code", "files_need_upgrade"))
}

// Close gives up what isn't committed yet, which stays on the disk. No Open may run or follow.
func (k *Keeper) Close() error {
	k.cancel()
	if f := k.current.Load(); f != nil {
		<-f.ended
	}
	return nil
}

func await(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
