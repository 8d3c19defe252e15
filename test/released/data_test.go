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
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/test/datadir"
)

// unpack unpacks a release's data directory, of node joe, into a folder.
func unpack(t *testing.T, folder, to string) {
	t.Helper()
	f, err := os.Open(filepath.Join(folder, "released.tar.zst"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	z, err := zstd.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		at := filepath.Join(to, filepath.FromSlash(h.Name)) //nolint:gosec // of this repository
		if h.FileInfo().IsDir() {
			err = os.MkdirAll(at, 0o700)
		} else {
			err = write(at, r)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func write(path string, from io.Reader) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from) //nolint:gosec // of this repository
	return errors.Join(err, f.Close())
}

// start runs a node of today's program in a network of its own: on a directory of joe's in dir, or on a new one in memory.
func start(t *testing.T, dir string, kind store.Kind) (*node.Node, context.Context) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	l, err := lab.New(lab.Options{
		Dir: dir, Program: func(string) node.Program { return node.Program{} },
		Tune:  func(_ string, o *node.Options) { o.LogStore = kind },
		Fatal: func(id string, err error) { t.Errorf("%s: %v", id, err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := l.Add(ctx, "joe"); err != nil {
		t.Fatal(err)
	}
	return l.Node("joe"), ctx
}

// holds checks what write-data had the released program write. all is false for the backup, which was made half-way.
func holds(t *testing.T, n *node.Node, all bool) {
	t.Helper()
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
// Soon nothing of it is in clear any more, and it still holds the same.
func TestReleasedDirectoryOpens(t *testing.T) { eachRelease(t, directoryOpens) }

func directoryOpens(t *testing.T, folder string) {
	for _, kind := range store.Kinds {
		t.Run(string(kind), func(t *testing.T) {
			dir := t.TempDir()
			unpack(t, folder, dir)
			inClear := func() bool { return bytes.Contains(datadir.Raw(t, dir), []byte("!ping again")) }
			if !inClear() {
				t.Fatal("the search finds no message in the released directory")
			}
			n, ctx := start(t, dir, kind)
			holds(t, n, true)
			err := pause.Poll(ctx, 20*time.Millisecond, func() bool { return encrypted(dir) })
			if err != nil || inClear() {
				t.Errorf("a message is still in clear: %v", err)
			}
			holds(t, n, true)
		})
	}
}

// encrypted reports whether joe's directory in dir says that it is all encrypted.
func encrypted(dir string) bool {
	b, _ := os.ReadFile(filepath.Join(dir, "joe", "node.json"))
	return bytes.Contains(b, []byte("encrypted_under")) && !bytes.Contains(b, []byte("clear_left"))
}

// TestReleasedBackupOpens: a backup of the released program is restored into a new cluster.
func TestReleasedBackupOpens(t *testing.T) { eachRelease(t, backupOpens) }

func backupOpens(t *testing.T, folder string) {
	file, err := os.ReadFile(filepath.Join(folder, "released.backup"))
	if err != nil {
		t.Fatal(err)
	}
	n, ctx := start(t, "", "")
	if _, err := n.Admin().Backups.RestoreSnapshot(ctx, bytes.NewReader(file), admin.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	holds(t, n, false)
}
