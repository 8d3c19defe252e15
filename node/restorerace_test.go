package node_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
)

func lastPos(t *testing.T, l *lab.Lab) (pos uint64) {
	t.Helper()
	must(t, l.View(func(b *fsm.Bot) { pos = b.LastPos }))
	return pos
}

// watchIndexes watches the nodes' applied indexes until the function that it
// returns is called: none goes back, and each has one digest.
func watchIndexes(ctx context.Context, l *lab.Lab) (end func() []string) {
	ctx, stop := context.WithCancel(ctx)
	var mu sync.Mutex
	var bad []string
	var wg sync.WaitGroup
	digests := map[uint64]string{}
	for _, id := range l.Living() {
		wg.Go(func() {
			last := uint64(0)
			for ctx.Err() == nil {
				changed := l.Node(id).Changed()
				var d api.Digest
				d.AppliedIndex = l.Node(id).View(func(s *fsm.State) { d.Digest = s.Digest().String() })
				mu.Lock()
				if had, ok := digests[d.AppliedIndex]; ok && had != d.Digest {
					bad = append(bad, fmt.Sprintf("%s: two states at index %d", id, d.AppliedIndex))
				}
				if d.AppliedIndex < last {
					bad = append(bad, fmt.Sprintf("%s: index %d after %d", id, d.AppliedIndex, last))
				}
				last, digests[d.AppliedIndex] = d.AppliedIndex, d.Digest
				mu.Unlock()
				select {
				case <-changed:
				case <-ctx.Done():
				}
			}
		})
	}
	return func() []string {
		stop()
		wg.Wait()
		return bad
	}
}

// TestRestoreUndoesNoRevocation: what is committed about keys and tokens while a
// restore is being prepared stays so, and the restore isn't done.
func TestRestoreUndoesNoRevocation(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var meanwhile func() error // done between a look at the cluster's state and its replacement
		l, ctx := tuned(t, "", func(_ string, o *node.Options) {
			o.ClusterTLS = true
			o.Logger = o.Logger.WithOptions(zap.Hooks(func(e zapcore.Entry) error {
				if e.Message != "restoring a backup" || meanwhile == nil {
					return nil
				}
				change := meanwhile
				meanwhile = nil
				return change()
			}))
		}, "joe", "mike", "robert")
		_, n := labtest.Leader(ctx, t, l)
		client := apiOf(t, n)
		for _, name := range []string{"first", "ops"} {
			k, err := client.CreateAdminToken(ctx, name, fsm.AdminAll, 0)
			must(t, err)
			client.Token = cmp.Or(client.Token, k.Token)
		}
		file := save(t, ctx, n)
		for what, change := range map[string]func() error{
			"a token is revoked": func() error { return client.RevokeAdminToken(ctx, "ops") },
			"keys are rotated":   func() error { return n.Keys().RotateTLS(ctx) },
		} {
			var changed error
			meanwhile = func() error {
				changed = change()
				return nil
			}
			_, err := restore(ctx, n, file, api.RestoreOptions{})
			must(t, changed)
			if !errors.Is(err, errs.ErrNotReady) || look(n).generation != 1 {
				t.Errorf("%s: %v, generation %d", what, err, look(n).generation)
			}
		}
		var err error
		wait.Until(t, "the rotation is over", func() bool {
			_, err = restore(ctx, n, file, api.RestoreOptions{})
			return !errors.Is(err, errs.ErrNotReady)
		})
		must(t, err)
		if got := look(n).generation; got != 2 {
			t.Errorf("generation %d", got)
		}
		if got, err := client.AdminTokens(ctx); err != nil || len(got) != 1 || got[0].Name != "first" {
			t.Errorf("the revoked token is back: %+v, %v", got, err)
		}
		must(t, l.WaitSettled(ctx))
		agree(t, ctx, l)
	})
}

// TestRotationEndsThoughARestoreOvertakesAReportOfKeys has a follower report its new certificate after the leader has
// restored a backup, and before the follower has loaded that state. The restored state refuses the report.
func TestRotationEndsThoughARestoreOvertakesAReportOfKeys(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var late atomic.Value // the follower's id
		gotSnapshot := make(chan struct{})
		l, ctx := tuned(t, "", func(id string, o *node.Options) {
			o.ClusterTLS = true
			o.Logger = o.Logger.WithOptions(zap.Hooks(func(e zapcore.Entry) error {
				switch {
				case late.Load() != id:
				case e.Message == "renewed the node's certificate":
					<-gotSnapshot
				case e.Message == "copied to local snapshot":
					close(gotSnapshot)
					time.Sleep(100 * time.Millisecond) // on the virtual clock
				}
				return nil
			}))
		}, "joe", "mike", "robert")
		leader, n := labtest.Leader(ctx, t, l)
		follower := slices.DeleteFunc(l.Living(), func(id string) bool { return id == leader })[0]
		late.Store(follower)
		file := save(t, ctx, n)
		must(t, n.Keys().RotateTLS(ctx))
		wait.Until(t, "only the follower's report is missing", func() bool {
			isReported := func(m api.TLSMember) bool { return m.Certificate == 2 }
			return len(slices.DeleteFunc(n.Keys().TLS().Members, isReported)) == 1
		})
		_, err := restore(ctx, n, file, api.RestoreOptions{})
		must(t, err)
		wait.Until(t, "the rotation is over", func() bool { return n.Keys().TLS().Next == 0 })
	})
}

// TestStopWaitsForARestore stops the leader in the middle of one, and starts it again.
func TestStopWaitsForARestore(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		l, ctx := tuned(t, simtest.Dir(t), nil, "joe", "mike", "robert")
		must(t, l.PutKV(ctx, "a", []byte("1")))
		id, n := labtest.Leader(ctx, t, l)
		file := save(t, ctx, n)
		stopped := make(chan error, 1)
		_, err := n.Admin().Backups.RestoreSnapshot(ctx, io.MultiReader(bytes.NewReader(file), &atEnd{func() {
			go func() { stopped <- l.Stop(ctx, id) }()
			time.Sleep(20 * time.Millisecond)
		}}), api.RestoreOptions{})
		must(t, err)
		must(t, <-stopped)
		must(t, l.Restart(ctx, id))
		must(t, l.WaitSettled(ctx))
		if got := look(l.Node(id)); got.generation != 2 {
			t.Errorf("generation %d", got.generation)
		}
		agree(t, ctx, l)
	})
}

// atEnd is an empty reader that calls f.
type atEnd struct{ f func() }

// Read implements io.Reader.
func (a *atEnd) Read([]byte) (int, error) {
	a.f()
	return 0, io.EOF
}
