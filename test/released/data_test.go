package released

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/process"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/test/datadir"
)

// isEarly is true for the releases that had neither workers nor encrypted directories.
func isEarly(folder string) bool {
	return slices.Contains([]string{"30611ae", "9f61f41f"}, filepath.Base(folder))
}

// hasDeploys is true for the releases that had `botnode deploy` and `--files`.
func hasDeploys(folder string) bool { return !isEarly(folder) && filepath.Base(folder) != "b27c8bef" }

// runsListenersOnce is true for the releases whose state knows which events a worker may have begun.
func runsListenersOnce(folder string) bool {
	return hasVariables(folder) && filepath.Base(folder) != "fdcbf547"
}

// archives returns the data directory of each release.
func archives(t *testing.T) []string {
	t.Helper()
	all, err := filepath.Glob("testdata/*/released.tar.zst")
	if err != nil || len(all) < 8 {
		t.Fatalf("the releases are %q: %v", all, err)
	}
	return all
}

// foldersNamed returns the folders of a name inside the releases' folders. The last release has each kind.
func foldersNamed(t *testing.T, name string) []string {
	t.Helper()
	all, err := filepath.Glob("testdata/*/" + name)
	if !slices.Contains(all, filepath.Join("testdata", testproc.LastRelease, name)) {
		t.Fatalf("the last release has no folder %s, only %q do: %v", name, all, err)
	}
	return all
}

// eachDirectory runs a test with joe on the directory in each folder of a name, with his log in either store.
func eachDirectory(t *testing.T, name string, test func(t *testing.T, n joe, folder string)) {
	t.Helper()
	for _, folder := range foldersNamed(t, name) {
		for _, kind := range store.Kinds {
			atItsTime(t, releaseOf(folder)+"/"+string(kind), folder, func(t *testing.T) {
				n, _ := start(t, unpack(t, folder), kind)
				test(t, n, folder)
			})
		}
	}
}

// eachBackup runs a test with joe after a restore of the backup in each folder of a name.
func eachBackup(t *testing.T, name string, test func(t *testing.T, n joe, folder string)) {
	t.Helper()
	for _, folder := range foldersNamed(t, name) {
		atItsTime(t, releaseOf(folder), folder, func(t *testing.T) { test(t, restore(t, folder), folder) })
	}
}

// eachRelease runs a test with the folder of each release.
func eachRelease(t *testing.T, test func(t *testing.T, folder string)) {
	t.Helper()
	for _, archive := range archives(t) {
		folder := filepath.Dir(archive)
		atItsTime(t, filepath.Base(folder), folder, func(t *testing.T) { test(t, folder) })
	}
}

// atItsTime runs a subtest whose clock shows a minute after a folder's data were written, since unfinished events wait
// only for a day.
func atItsTime(t *testing.T, name, folder string, test func(t *testing.T)) {
	t.Helper()
	simtest.Sub(t, name, func(t *testing.T) {
		first, err := openArchive(t, folder).Next()
		must(t, err)
		time.Sleep(time.Until(first.ModTime.Add(time.Minute)))
		test(t)
	})
}

// openArchive opens a release's data directory, of node joe.
func openArchive(t *testing.T, folder string) *tar.Reader {
	t.Helper()
	packed, err := os.ReadFile(filepath.Join(folder, "released.tar.zst"))
	must(t, err)
	z, err := zstd.NewReader(bytes.NewReader(packed), zstd.WithDecoderConcurrency(1))
	must(t, err)
	t.Cleanup(z.Close)
	return tar.NewReader(z)
}

// unpack returns a new folder with a release's data directory in it.
func unpack(t *testing.T, folder string) string {
	t.Helper()
	dir := simtest.Dir(t)
	for r := openArchive(t, folder); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		must(t, err)
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.FileInfo().IsDir() {
			must(t, os.MkdirAll(path, 0o700))
			continue
		}
		f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		must(t, err)
		must(t, errors.Join(copyWithHoles(f, r), f.Truncate(h.Size), f.Close()))
	}
}

// copyWithHoles skips the blocks that hold only zeros, as most of a log's preallocated segment does.
func copyWithHoles(to io.WriterAt, from io.Reader) error {
	block, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for offset := int64(0); ; offset += int64(len(block)) {
		n, readErr := io.ReadFull(from, block)
		if !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := to.WriteAt(block[:n], offset); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) || errors.Is(readErr, io.ErrUnexpectedEOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}

// joe is a node of today's program with a proxy, in a network of its own.
type joe struct {
	*node.Node
	host  *memnet.Host
	proxy string
}

// start starts joe on his directory in dir, or on a new one in memory.
func start(t *testing.T, dir string, kind store.Kind) (joe, context.Context) {
	t.Helper()
	var servers process.Options
	l, ctx := labtest.New(t, lab.Options{
		Dir: dir, Program: func(string) node.Program { return node.Program{} },
		Tune:    func(_ string, o *node.Options) { o.LogStore = kind },
		Servers: func(string) process.Options { return servers },
	})
	host := l.Net().Host()
	var err error
	servers.Proxy.Listener, err = host.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	must(t, l.Add(ctx, "joe"))
	return joe{l.Node("joe"), host, l.Process("joe").ProxyAddr()}, ctx
}

// holds checks what write-data had the released program write. all is false for the backup, which was made half-way.
func holds(t *testing.T, n joe, folder string, all bool) {
	t.Helper()
	if hasDeploys(folder) {
		holdsFiles(t, n, folder, all)
		holdsReleases(t, n, all)
	}
	if hasVariables(folder) {
		holdsVariables(t, n, all)
	}
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		c := b.Cache()
		for i := 1; i <= 5; i++ {
			for _, half := range []string{"before", "after"} {
				key, want := fmt.Sprintf("%s/%d", half, i), fmt.Sprintf("value %d", i)
				if half == "after" && !all {
					want = ""
				}
				if got, _ := b.KVGet(key); string(got.Value) != want {
					t.Errorf("%s is %q, want %q", key, got.Value, want)
				}
			}
		}
		if want := discord.IntentsDefault | discord.IntentMessageContent; b.Config.Intents != uint64(want) {
			t.Errorf("intents %d, want %d", b.Config.Intents, want)
		}
		if got := c.GuildCount(0, 1); got != 3 {
			t.Errorf("%d guilds, want 3", got)
		}
	})
}

// TestReleasedDirectoryOpens: a node starts on the directory of the released program, with its log in either store.
// Soon nothing of it is in clear any more, and it still holds the same. A worker gets the events that the released
// program's worker hadn't finished, those of the snapshot and those of the log, unless the state knows that they had
// begun. Then they count as interrupted.
func TestReleasedDirectoryOpens(t *testing.T) {
	for _, kind := range store.Kinds {
		t.Run(string(kind), func(t *testing.T) {
			eachRelease(t, func(t *testing.T, folder string) { directoryOpens(t, folder, kind) })
		})
	}
}

func directoryOpens(t *testing.T, folder string, kind store.Kind) {
	dir := unpack(t, folder)
	inClear := func() bool { return bytes.Contains(datadir.Raw(t, dir), []byte("!ping again")) }
	if has := inClear(); has != isEarly(folder) {
		t.Fatalf("the released directory has a message in clear: %v", has)
	}
	n, _ := start(t, dir, kind)
	holds(t, n, folder, true)
	wait.Until(t, "the directory is encrypted", func() bool { return encrypted(dir) })
	if inClear() {
		t.Error("a message is still in clear")
	}
	holds(t, n, folder, true)
	if runsListenersOnce(folder) {
		n.workerRuns(t)
		n.View(func(s *fsm.State) {
			if got := s.Bot("default").Interrupted; got != 4 {
				t.Errorf("%d events were interrupted, want 4", got)
			}
		})
	} else if !isEarly(folder) {
		n.workerRuns(t, "!hang before 2", "!hang before 4", "!hang after 2", "!hang after 4")
	}
}

// encrypted reports whether joe's directory in dir says that it is all encrypted.
func encrypted(dir string) bool {
	b, _ := os.ReadFile(filepath.Join(dir, "joe", "node.json"))
	return bytes.Contains(b, []byte("encrypted_under")) && !bytes.Contains(b, []byte("clear_left"))
}

// TestReleasedBackupOpens: a backup of the released program is restored into a new cluster. A restore runs no old
// events, so the two that the worker hadn't finished are counted as lost.
func TestReleasedBackupOpens(t *testing.T) { eachRelease(t, backupOpens) }

// restore starts joe as a new cluster, and restores a folder's backup.
func restore(t *testing.T, folder string) joe {
	t.Helper()
	file, err := os.ReadFile(filepath.Join(folder, "released.backup"))
	must(t, err)
	n, ctx := start(t, "", "")
	_, err = n.Admin().Backups.RestoreSnapshot(ctx, bytes.NewReader(file), api.RestoreOptions{Hold: new(false)})
	must(t, err)
	return n
}

func backupOpens(t *testing.T, folder string) {
	n := restore(t, folder)
	holds(t, n, folder, false)
	if isEarly(folder) {
		return
	}
	n.View(func(s *fsm.State) {
		b := s.Bot("default")
		worker, _ := b.Consumer(fsm.WorkerConsumer)
		hasGap := slices.ContainsFunc(b.Gaps, func(g fsm.GapRecord) bool { return g.Kind == fsm.GapConsumer })
		if worker.Lost != 2 || !hasGap {
			t.Errorf("the worker has lost %d events, want 2; the gaps are %+v", worker.Lost, b.Gaps)
		}
	})
	n.workerRuns(t)
}
