//go:build unix

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// restoration is a backup, and the attempt to restore it.
type restoration struct {
	file bytes.Buffer
	// saved is the span of time in which the backup was taken, and restored the span in which it replaced the cluster's
	// state.
	saved, restored span
	keep            bool // the sessions in the file are resumed
	// witness is a key that is written after the backup. It is gone if, and only if, the restore has happened.
	witness  string
	happened bool
}

// restore saves a backup, and restores it at the fault's end. With interrupt, the node that restores it is cut off in
// the middle. No member changes meanwhile, since that node may have to be replaced.
func restore(interrupt bool) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		r.backups.Lock()
		rng := f.rng()
		x := &restoration{witness: fmt.Sprint(historyPrefix, "witness/", f.n), keep: rng.IntN(2) == 0}
		r.insist("no backup can be saved", x.save)
		r.insist("no key can be written", func(ctx context.Context, n *node) error {
			_, err := n.client.PutKV(ctx, x.witness, []byte("1"), nil)
			return err
		})
		return "a backup is saved", func() {
			defer r.backups.Unlock()
			r.members.Lock()
			defer r.members.Unlock()
			r.restore(x, rng, interrupt)
		}, nil
	}
}

// restoreWhenIdle has nobody use the cluster between the backup and its restore. So the restore brings back the very
// work that each node has done last, and may still remember. The links have jitter meanwhile, so that a follower hears
// that its command is committed before it applies the command.
func restoreWhenIdle(r *run, f fault) (string, func(), error) {
	r.sleep(between(f.rng(), 0, second)) // or each run's first backup would meet a message of the same shard
	what, end, err := restore(false)(r, f)
	if err != nil {
		return "", nil, err
	}
	all := r.others(nil)
	heal := r.cluster.System.Break(memnet.Fault{From: all, To: all, Link: memnet.Link{Jitter: 20 * time.Millisecond}})
	endIdleTime := r.beginIdleTime()
	time.AfterFunc(f.length, func() { // the restore may have to wait for other faults
		heal()
		endIdleTime()
	})
	return what + ", and nobody uses the cluster", end, nil
}

func (x *restoration) save(ctx context.Context, n *node) error {
	x.saved.from = time.Now()
	x.file.Reset()
	if _, err := n.has(ctx, x.witness); err != nil { // after this read the node has all that was committed before
		return err
	}
	_, err := n.client.SaveSnapshot(ctx, &x.file)
	x.saved.to = time.Now()
	return err
}

// has reports whether a key exists, by a linearizable read.
func (n *node) has(ctx context.Context, key string) (bool, error) {
	_, err := n.client.KV(ctx, key, api.Linearizable)
	if errors.Is(err, errs.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// restore sends the backup to one node after the other until a node doesn't refuse it. Then it finds out whether the
// restore has happened.
func (r *run) restore(x *restoration, rng *rand.Rand, interrupt bool) {
	var n *node
	var answer error
	r.restoring.Store(true)
	defer r.restoring.Store(false)
	err := wait.Try(healLimit, func() error {
		n = r.oftenLeader(rng)
		// The manual allows keeping the sessions only if no session has begun since the backup.
		x.keep = x.keep && !slices.ContainsFunc(r.cluster.Sim.Ledger().Identifies(), func(id sim.Identify) bool {
			return id.At.After(x.saved.from)
		})
		x.restored.from = time.Now()
		r.generation.Add(1)
		if answer = r.upload(x, n, rng, interrupt); answer != nil && !errors.Is(answer, errs.ErrUnknownOutcome) {
			r.generation.Add(-1)
			return answer
		}
		return nil
	})
	if err != nil {
		r.violate("no node restores a backup: %v", err)
		return
	}
	x.restored.to = time.Now()
	r.insist("no key can be read", func(ctx context.Context, n *node) error {
		there, err := n.has(ctx, x.witness)
		x.happened = !there
		return err
	})
	if !x.happened {
		r.generation.Add(-1)
	}
	r.o.logf("%7.1fs  %s was to restore, with sessions: %v; it says %v; it has happened: %v",
		r.since(x.restored.from), n.ID, x.keep, answer, x.happened)
	if answer != nil {
		x.restored.to = time.Now()
		r.replaceIfEnded(n)
	} else if !x.happened {
		r.violate("%s has restored a backup, but a later key is still there", n.ID)
	}
	for _, other := range r.nodesBut(n) {
		r.agrees(x, other)
	}
	if x.happened {
		r.did("restore")
		r.mu.Lock()
		defer r.mu.Unlock()
		r.restores = append(r.restores, x)
	}
}

// agrees checks that a node learns the outcome of a restore. If the restore has failed, the node may end instead.
func (r *run) agrees(x *restoration, n *node) {
	err := wait.Try(3*healLimit, func() error { // generous, since other faults may hold it back
		if r.cluster.closed.Load() {
			return nil
		}
		if !x.happened && !n.proc().Alive() && r.leftRestoreUnfinished(n) {
			r.did("follower ended")
			r.replaceIfEnded(n)
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*second)
		defer cancel()
		there, err := n.has(ctx, x.witness)
		if err == nil && there == x.happened {
			r.violate("a linearizable read at %s contradicts the others about a restore", n.ID)
			r.cluster.stop() // as in askStatus
		}
		return err
	})
	if err != nil {
		r.violate("%s answers no read after a restore: %v", n.ID, err)
	}
}

// upload sends the backup to a node.
func (r *run) upload(x *restoration, n *node, rng *rand.Rand, interrupt bool) error {
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		file := bytes.NewReader(x.file.Bytes())
		o := api.RestoreOptions{KeepSessions: x.keep}
		_, err = n.client.RestoreSnapshot(context.Background(), file, file.Size(), o)
	}()
	// A restore takes only a few round trips, so a fault at a random time would hardly ever hit it.
	for interrupt && sleep(done, time.Duration(rng.IntN(800))*time.Microsecond) {
		if _, missing := os.Stat(filepath.Join(n.Dir, "restoring.json")); missing == nil {
			rest := r.others(n)
			rng.Shuffle(len(rest), func(i, k int) { rest[i], rest[k] = rest[k], rest[i] })
			with := rng.IntN(len(rest) / 2) // a minority stays with it
			heal := r.around(append([]int{n.Machine}, rest[:with]...), rest[with:], severed)
			time.AfterFunc(time.Duration(rng.IntN(5000))*time.Millisecond, heal)
			r.did("interrupt")
			break
		}
	}
	<-done
	return err
}

// leftRestoreUnfinished reports whether a process has ended because its restored state may be uncommitted.
func (r *run) leftRestoreUnfinished(n *node) bool {
	return r.restoring.Load() && strings.Contains(n.lastLines(), consensus.ErrRestoreUnfinished.Error())
}

// replaceIfEnded replaces a node whose restore was interrupted and that refuses to start, as the manual says.
func (r *run) replaceIfEnded(n *node) {
	n.hold.Lock()
	time.Sleep(second) // its answer may come before its end
	if !r.answers(n) {
		r.cluster.start(n)
	}
	if r.answers(n) {
		n.hold.Unlock()
		return
	}
	r.rejoin(n)
}

// restorations returns the restores that have happened.
func (r *run) restorations() []*restoration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.restores)
}
