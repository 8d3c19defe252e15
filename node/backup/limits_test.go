package backup

import (
	"errors"
	"io"
	"runtime"
	"slices"
	"testing"

	"github.com/prometheus/procfs"

	"github.com/botnode/botnode/internal/operator/errs"
)

// TestRoomInMemory: what counts is what is in use, and what was unpacked.
func TestRoomInMemory(t *testing.T) {
	const gib = 1 << 30
	if m := uint64(machineMemory()); m < gib/4 || memoryBudget(m).check(1) != nil {
		t.Errorf("a machine of %d bytes has no room for one", m)
	}
	if err := memoryBudget(1000 * gib).check(2001 * gib); !errors.Is(err, errs.ErrRefused) {
		t.Errorf("unpacked more than twice what there is: %v", err)
	}
	hold := make([]byte, 8<<20)
	if err := memoryBudget(8 << 20).check(1); !errors.Is(err, errs.ErrRefused) {
		t.Errorf("with %d bytes in use: %v", len(hold), err)
	}
	runtime.KeepAlive(hold)
	groups := []procfs.Cgroup{{HierarchyID: 4, Path: "/old"}, {Path: "/a.slice/b.scope"}}
	want := []string{"/r/memory/memory.limit_in_bytes", "/r/a.slice/b.scope/memory.max", "/r/a.slice/memory.max", "/r/memory.max"}
	if got := memoryLimits(groups, "/r"); !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// TestRoomOnTheDisk: a body without end stops before the disk is full that the log is on.
func TestRoomOnTheDisk(t *testing.T) {
	free := uint64(1 << 30)
	n, err := fillDisk(func(b int) (uint64, bool) { free -= uint64(b); return free, true })
	if !errors.Is(err, errs.ErrRefused) || free < 256<<20 || free > 400<<20 || n == 0 {
		t.Errorf("%v with %d MiB free after %d", err, free>>20, n)
	}
	if _, err := fillDisk(func(int) (uint64, bool) { return 0, false }); err != nil {
		t.Errorf("a disk that doesn't say what is free: %v", err)
	}
}

// fillDisk writes 2 GiB where wrote says what is free after so many bytes.
func fillDisk(wrote func(int) (uint64, bool)) (total int, err error) {
	last := 0
	d := uploadWriter(io.Discard, func() (uint64, bool) { n := total - last; last = total; return wrote(n) })
	for piece := make([]byte, 1<<20); total < 2<<30; total += len(piece) {
		if _, err := d.Write(piece); err != nil {
			return total, err
		}
	}
	return total, nil
}

// TestRestoreBringsNoRulesInForce that a node doesn't know, which would stop it.
func TestRestoreBringsNoRulesInForce(t *testing.T) {
	for _, c := range []struct {
		rules, inForce, known uint64
		all, ok               bool
	}{
		{2, 2, 0, false, true}, {1, 2, 2, true, true}, {2, 1, 2, true, true},
		{2, 1, 1, true, false}, {2, 1, 0, false, false},
	} {
		if err := rulesAllow(c.rules, c.inForce, c.known, c.all); (err == nil) != c.ok || err != nil && !errors.Is(err, errs.ErrRefused) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
