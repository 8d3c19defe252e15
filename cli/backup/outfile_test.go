package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/trust"
)

// TestBackupKeysStay: the file of backup keys loses none when a new one comes.
func TestBackupKeysStay(t *testing.T) {
	path, have := filepath.Join(t.TempDir(), "backup.key"), ""
	for epoch := range uint64(3) {
		key := trust.BackupKey{Epoch: epoch + 1}.Text()
		for range 2 {
			text, err := WithKey(path, key)
			must(t, err)
			must(t, os.WriteFile(path, []byte(text+"\n"), 0o600))
		}
		have += key + "\n"
	}
	if b, err := os.ReadFile(path); err != nil || string(b) != have || strings.Count(have, "\n") != 3 {
		t.Errorf("%v, %q, want %q", err, b, have)
	}
	must(t, os.WriteFile(path, []byte("something else"), 0o600))
	if _, err := WithKey(path, "k"); err == nil {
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
