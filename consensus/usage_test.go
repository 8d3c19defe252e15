package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// snapshotsMeasured notes what became of snapshots.
type snapshotsMeasured struct {
	noMetrics
	failed []bool
}

func (s *snapshotsMeasured) SnapshotTaken(_ time.Duration, err error) {
	s.failed = append(s.failed, err != nil)
}

// TestSnapshotsAreMeasured: what the disk holds, and which snapshots failed. That there is
// nothing new for one is no failure.
func TestSnapshotsAreMeasured(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		var measured snapshotsMeasured
		begun, dir := time.Now().Add(-time.Second), simtest.Dir(t)
		c := newCluster(t, 0, func(o *Options) {
			onDisk(dir, nil)(o)
			o.Metrics = &measured
		})
		l := c.Start("n1")
		if err := l.Snapshot(t.Context()); !errors.Is(err, ErrNothingToSnapshot) {
			t.Errorf("a snapshot of nothing: %v", err)
		}
		must(t, l.Bootstrap())
		c.Leader()
		usage := func() store.Usage {
			u, err := store.UsageOf(l.opts.Dir)
			must(t, err)
			return u
		}
		c.propose(l, "a "+strings.Repeat("a", 7<<10))
		if u := usage(); u.LogBytes < 7<<10 || u.SnapshotBytes != 0 || !u.NewestSnapshot.IsZero() {
			t.Errorf("before the first snapshot: %+v", u)
		}
		must(t, l.Snapshot(t.Context()))
		first := usage()
		if first.SnapshotBytes < 7<<10 || first.NewestSnapshot.Before(begun) {
			t.Errorf("after it: %+v", first)
		}
		cut := filepath.Join(l.opts.Dir, "snapshots", "cut.tmp")
		must(t, os.Mkdir(cut, 0o700), os.WriteFile(filepath.Join(cut, "state.bin"), make([]byte, 1000), 0o600))
		if u := usage(); u.SnapshotBytes != first.SnapshotBytes+1000 || !u.NewestSnapshot.Equal(first.NewestSnapshot) {
			t.Errorf("with a snapshot that was cut off: %+v, before %+v", u, first)
		}
		at := filepath.Dir(cut)
		c.propose(l, "b b")
		must(t, errors.Join(os.Rename(at, at+".aside"), os.WriteFile(at, nil, 0o600)))
		if err := l.Snapshot(t.Context()); err == nil {
			t.Error("a snapshot without a place")
		}
		if !slices.Equal(measured.failed, []bool{false, true}) {
			t.Errorf("failed: %v, want the second", measured.failed)
		}
		if _, err := store.UsageOf(filepath.Join(dir, "nowhere")); err == nil {
			t.Error("no directory, and no error")
		}
	})
}
