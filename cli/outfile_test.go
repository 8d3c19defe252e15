package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/trust"
)

// TestOutput: a file of --out is for its owner alone, also where one that others may read
// was there, and a command that fails leaves it as it was.
func TestOutput(t *testing.T) {
	a, path := newApp(Options{}), filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(path, []byte("old"), 0o644))
	want := errors.New("the node is gone")
	err := a.output(path, func(w io.Writer) error {
		_, _ = fmt.Fprint(w, "half")
		return want
	})
	if b, _ := os.ReadFile(path); !errors.Is(err, want) || string(b) != "old" {
		t.Errorf("after a failure: %v, %q", err, b)
	}
	err = a.output(path, func(w io.Writer) error { _, err := fmt.Fprint(w, "new"); return err })
	b, _ := os.ReadFile(path)
	info, statErr := os.Stat(path)
	if err != nil || statErr != nil || string(b) != "new" || info.Mode() != 0o600 {
		t.Errorf("%v, %v, %q, %v", err, statErr, b, info.Mode())
	}
	if entries, _ := os.ReadDir(filepath.Dir(path)); len(entries) != 1 {
		t.Errorf("%d files are left", len(entries))
	}
}

// TestBackupKeysStay: the file of backup keys loses none when a new one comes.
func TestBackupKeysStay(t *testing.T) {
	path, have := filepath.Join(t.TempDir(), "backup.key"), ""
	for epoch := range uint64(3) {
		key := trust.BackupKey{Epoch: epoch + 1}.Text()
		for range 2 {
			text, err := withKey(path, key)
			must(t, err)
			must(t, os.WriteFile(path, []byte(text+"\n"), 0o600))
		}
		have += key + "\n"
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != have || strings.Count(have, "\n") != 3 {
		t.Errorf("%v, %q, want %q", err, b, have)
	}
	must(t, os.WriteFile(path, []byte("something else"), 0o600))
	if _, err := withKey(path, "k"); err == nil {
		t.Error("a file that has no keys is taken for one")
	}
}

// TestKeysOfTwoClusters: a file may have keys of two clusters, which count their epochs alike.
func TestKeysOfTwoClusters(t *testing.T) {
	keys := []trust.BackupKey{{Epoch: 2, Key: [trust.KeySize]byte{1}}, {Epoch: 1, Key: [trust.KeySize]byte{2}}, {Epoch: 1, Key: [trust.KeySize]byte{3}}}
	for i, size := range []int{0, 10, 300 << 10} {
		var file bytes.Buffer
		w, err := trust.NewWriter(&file, keys[i], []byte("header"))
		must(t, err)
		text := bytes.Repeat([]byte{7}, size)
		if _, err := w.Write(text); err != nil || w.Close() != nil {
			t.Fatal(err)
		}
		r, err := unsealWithAny(keys)("id", &file, []byte("header"))
		must(t, err)
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, text) {
			t.Errorf("key %d: %d bytes, %v", i, len(got), err)
		}
	}
}

func TestFileThatAppearsMeanwhileStays(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	err := writeFile(path, false, func(*os.File) error { return os.WriteFile(path, []byte("other"), 0o600) })
	if b, _ := os.ReadFile(path); err == nil || string(b) != "other" {
		t.Errorf("%v, %q", err, b)
	}
}
