package consensus

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// usedDir makes the directory of a cluster's only node, with a snapshot, a log that reaches below it and entries above it,
// and returns what was applied.
func usedDir(t *testing.T, kind store.Kind) (dir string, applied []string) {
	t.Helper()
	at := simtest.Dir(t)
	c := newCluster(t, 1, func(o *Options) {
		onDisk(at, nil)(o)
		o.LogStore, o.SegmentBytes, o.TrailingBytes = kind, 8<<10, 1
	})
	l := c.Leader()
	for i := range 60 {
		if i == 30 {
			must(t, l.Snapshot(t.Context()))
		}
		c.propose(l, fmt.Sprintf("e%d-%s v", i, strings.Repeat("x", 37*i%700))) // all of it is in the id, and so compared
	}
	must(t, l.Close())
	return l.opts.Dir, l.toy.read().Applied
}

// tryDir opens a directory, has the node lead, and returns what it then has.
func tryDir(t *testing.T, dir string) (applied []string, err error) {
	t.Helper()
	port := newCluster(t, 0, nil).Listen("n1", "127.0.0.1:0")
	toy, fatal := newToy(), make(chan error, 1)
	r, err := Open(Options{
		ID: "n1", Addr: port.Addr(), Layer: port.RaftLayer(), Machine: toy, Timeouts: Fast(),
		Dir: dir, SegmentBytes: 8 << 10, Fatal: func(err error) { fatal <- err },
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	synctest.Wait()
	if _, ok := r.Established(); ok {
		return toy.read().Applied, nil
	}
	if len(fatal) > 0 {
		return nil, <-fatal
	}
	return nil, errors.New("it doesn't lead, and doesn't say why")
}

// files lists a directory's files and how much of each is used.
func filesOf(t *testing.T, dir string) (names []string, used map[string]int) {
	t.Helper()
	used = map[string]int{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		rel, _ := filepath.Rel(dir, path)
		names, used[rel] = append(names, rel), len(bytes.TrimRight(b, "\x00"))
		return err
	})
	must(t, err)
	slices.Sort(names)
	return names, used
}

// TestDamageIsNeverServed flips bytes of every file of a directory, cuts each off at many places, zeroes and removes
// each. The node has all that it had answered for, or says that its directory is damaged.
func TestDamageIsNeverServed(t *testing.T) {
	for _, kind := range store.Kinds {
		simtest.Sub(t, string(kind), func(t *testing.T) { harmAll(t, kind) })
	}
}

func harmAll(t *testing.T, kind store.Kind) {
	dir, want := usedDir(t, kind)
	names, used := filesOf(t, dir)
	if len(names) < 6 {
		t.Fatalf("only %v", names)
	}
	refused, served := map[string]int{}, map[string]int{}
	try := func(what, name string, harm func(path string) error) {
		t.Helper()
		at := dir + ".harmed"
		must(t, os.CopyFS(at, os.DirFS(dir)))
		must(t, harm(filepath.Join(at, name)))
		switch got, err := tryDir(t, at); {
		case err == nil && slices.Equal(got, want):
			served[name]++
		case err == nil:
			t.Errorf("%s of %s: serves %d of %d entries", what, name, len(got), len(want))
		case errors.Is(err, store.ErrDamaged):
			refused[name]++
		default:
			t.Errorf("%s of %s: %v", what, name, err)
		}
		if err := os.RemoveAll(at); err != nil {
			t.Error(err)
		}
	}
	for _, name := range names {
		for range 25 {
			at, bit := rand.IntN(used[name]), rand.IntN(8)
			try(fmt.Sprintf("bit %d of byte %d", bit, at), name, func(path string) error {
				b, err := os.ReadFile(path)
				if err != nil {
					return err
				}
				b[at] ^= 1 << bit
				return os.WriteFile(path, b, 0o600)
			})
		}
		for range 6 {
			at := rand.IntN(used[name])
			try(fmt.Sprintf("all from byte %d on", at), name, func(path string) error { return os.Truncate(path, int64(at)) })
		}
		try("all", name, os.Remove)
		try("each byte", name, func(path string) error {
			info, err := os.Stat(path)
			if err != nil {
				return err
			}
			return os.WriteFile(path, make([]byte, info.Size()), 0o600)
		})
	}
	for _, name := range names {
		t.Logf("%s: %d refused, %d served whole", name, refused[name], served[name])
	}
	if refused["vote.json"] < 30 {
		t.Errorf("damage to the vote was found %d times", refused["vote.json"])
	}
}

// TestLastAppendIsMissed: the end of the log that was written last is flipped, which by itself looks like an append
// that a crash cut off.
func TestLastAppendIsMissed(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir, _ := usedDir(t, store.WAL)
		names, used := filesOf(t, filepath.Join(dir, "wal"))
		newest := names[len(names)-2] // by index; the last name is the list's
		path := filepath.Join(dir, "wal", newest)
		b, err := os.ReadFile(path)
		must(t, err)
		b[used[newest]-20] ^= 1
		must(t, os.WriteFile(path, b, 0o600))
		_, err = tryDir(t, dir)
		d, ok := errors.AsType[*store.DamageError](err)
		if !ok || d.Part != store.PartLog || !strings.Contains(err.Error(), "missing at the end") {
			t.Errorf("%v", err)
		}
	})
}

// TestPowerGoesAfterDamage: the record of how far the log had been written is one of long ago, as after a power cut. That
// a frame in the middle of the newest file is damaged shows by what was appended after it.
func TestPowerGoesAfterDamage(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir, _ := usedDir(t, store.WAL)
		names, used := filesOf(t, filepath.Join(dir, "wal"))
		newest := names[len(names)-2]
		path := filepath.Join(dir, "wal", newest)
		b, err := os.ReadFile(path)
		must(t, err)
		if used[newest] < 2000 {
			t.Fatalf("the newest file has only %d bytes", used[newest])
		}
		b[32] = 7 // the type of the first frame
		old := make([]byte, 2*512)
		must(t, errors.Join(os.WriteFile(path, b, 0o600), os.WriteFile(filepath.Join(dir, "extent"), old, 0o600)))
		_, err = tryDir(t, dir)
		if !errors.Is(err, store.ErrDamaged) || !strings.Contains(err.Error(), "damaged in the middle") {
			t.Errorf("%v", err)
		}
	})
}

// TestSnapshotAndEntryBelowItAreDamaged: of two snapshots the newest is damaged, and the older one would do if an entry
// between them weren't damaged as well. Nothing looks at that entry before raft does, which panics; start and recovery
// say what is wrong.
func TestSnapshotAndEntryBelowItAreDamaged(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		at := simtest.Dir(t)
		c := newCluster(t, 1, onDisk(at, nil))
		l := c.Leader()
		for _, id := range []string{"first", "damaged", "last"} {
			c.propose(l, id+" v")
			if id == "damaged" {
				continue
			}
			must(t, l.Snapshot(t.Context()))
		}
		must(t, l.Close())
		harm := func(pattern, text string) {
			t.Helper()
			files, err := filepath.Glob(filepath.Join(l.opts.Dir, pattern))
			must(t, err)
			path := slices.Max(files)
			b, err := os.ReadFile(path)
			must(t, err)
			i := bytes.Index(b, []byte(text))
			if i < 0 {
				t.Fatalf("%s has no %q", path, text)
			}
			b[i] ^= 1
			must(t, os.WriteFile(path, b, 0o600))
		}
		harm("snapshots/*/state.bin", "last")
		copied := simtest.Dir(t) // a node that starts replaces its damaged snapshot
		must(t, os.CopyFS(copied, os.DirFS(l.opts.Dir)))
		if got, err := tryDir(t, copied); err != nil || len(got) != 3 {
			t.Fatalf("with the snapshot damaged alone: %v, %v", got, err)
		}
		harm("wal/*.wal", "damaged v")
		_, err := tryDir(t, l.opts.Dir)
		d, ok := errors.AsType[*store.DamageError](err)
		if !ok || d.Part != store.PartLog || !errors.Is(err, store.ErrBelowDamagedSnapshot) {
			t.Errorf("start: %v", err)
		}
		f, err := OpenOffline(Options{ID: "n1", Dir: l.opts.Dir})
		must(t, err)
		_, err = f.Replay(newToy())
		if !errors.Is(err, store.ErrDamaged) || !errors.Is(err, store.ErrBelowDamagedSnapshot) {
			t.Errorf("recovery: %v", err)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestNobodyElseReadsTheState: the directory may be older than the node, and open.
func TestNobodyElseReadsTheState(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		for _, open := range []string{"n1", filepath.Join("n1", "snapshots")} {
			must(t, os.Mkdir(filepath.Join(dir, open), 0o755))
		}
		c := newCluster(t, 1, onDisk(dir, nil))
		c.commit("a 1")
		must(t, c.Leader().Snapshot(t.Context()))
		err := filepath.WalkDir(filepath.Join(dir, "n1"), func(path string, d os.DirEntry, err error) error {
			if err != nil || filepath.Base(path) == "n1" {
				return err
			}
			info, err := d.Info()
			if err == nil && info.Mode().Perm()&0o077 != 0 {
				t.Errorf("%s is %v", path, info.Mode())
			}
			if d.IsDir() {
				return filepath.SkipDir // nobody gets below it
			}
			return err
		})
		must(t, err)
	})
}

// TestLeaderReplacesItsDamagedSnapshot: nothing has been written since the snapshot, which a returning follower needs.
func TestLeaderReplacesItsDamagedSnapshot(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := newCluster(t, 3, onDisk(simtest.Dir(t), nil))
		leader, away := c.Leader(), c.Follower()
		c.Kill(away, true)
		index := c.commit("a 1")
		must(t, leader.Purge(t.Context()))
		files, err := filepath.Glob(filepath.Join(leader.opts.Dir, "snapshots", "*", "state.bin"))
		must(t, err)
		b, err := os.ReadFile(files[0])
		must(t, err)
		b[len(b)/2] ^= 1
		must(t, os.WriteFile(files[0], b, 0o600))
		c.Restart(away)
		c.WaitApplied(index)
		c.EnsureSame()
		if last := leader.LastIndex(); last != index {
			t.Errorf("the log has grown from %d to %d", index, last)
		}
	})
}
