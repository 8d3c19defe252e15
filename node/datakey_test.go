package node_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus/store"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/storage/datakey"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/test/datadir"
)

// written begins each message of these tests.
const written = "what-a-user-wrote"

// writeMessages has users write a short and a long message, and waits until all nodes have them.
func writeMessages(ctx context.Context, t *testing.T, l *lab.Lab) {
	t.Helper()
	for _, text := range []string{written, written + strings.Repeat(" "+rand.Text(), 70)} {
		_, err := l.Discord().Say(sim.Say{Content: text})
		must(t, err)
		must(t, l.WaitSettled(ctx))
	}
	must(t, l.PutKV(ctx, "text", []byte(written)))
	agree(t, ctx, l)
}

// identityOf returns the text of a directory's node.json.
func identityOf(t *testing.T, dir string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, "node.json"))
	must(t, err)
	return string(b)
}

// hidden checks that the directory of a stopped node shows no text, no entry and no snapshot. It returns how many
// snapshots there are.
func hidden(t *testing.T, dir string) int {
	t.Helper()
	raw := datadir.Raw(t, dir)
	entries, snapshots := datadir.Decrypted(t, dir)
	found, of := datadir.InClear(raw, slices.Concat(entries, snapshots))
	if text := bytes.Contains(raw, []byte(written)); text || found > 0 || of == 0 {
		t.Errorf("%s shows the text: %v, and %d of %d entries and snapshots", dir, text, found, of)
	}
	return len(snapshots)
}

// TestNewClusterWritesNothingInClear: a founder and a joiner without TLS encrypt from their first entry on.
func TestNewClusterWritesNothingInClear(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir := simtest.Dir(t)
		stores := map[string]store.Kind{"joe": store.WAL, "mike": store.Bolt}
		l, ctx := tuned(t, dir, func(id string, o *node.Options) { o.LogStore = stores[id] }, "joe")
		writeMessages(ctx, t, l)
		must(t, l.Add(ctx, "mike"))
		writeMessages(ctx, t, l)
		must(t, l.Close())
		for id := range stores {
			at := filepath.Join(dir, id)
			if hidden(t, at) > 0 || strings.Contains(identityOf(t, at), "clear_left") {
				t.Errorf("%s had something to remove", id)
			}
		}
	})
}

// TestOutsideKey: a node that has been given a key needs it from then on, to start and to be recovered.
func TestOutsideKey(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		dir, right := simtest.Dir(t), datakey.Outside{datakey.New()}
		joe := filepath.Join(dir, "joe")
		var given datakey.Outside
		l, ctx := tuned(t, dir, func(_ string, o *node.Options) { o.OutsideKeys = given }, "joe")
		must(t, l.PutKV(ctx, "a", []byte("1")))
		must(t, l.Stop(ctx, "joe"))
		given = right
		must(t, l.Restart(ctx, "joe"))
		if got := stored(t, l, "a").Value; string(got) != "1" {
			t.Errorf("the value is %q", got)
		}
		must(t, l.Close())
		refused := func(keys datakey.Outside, want error) {
			t.Helper()
			before := datadir.Raw(t, joe)
			start := tryStart(node.Options{ID: "joe", DataDir: joe, OutsideKeys: keys})
			_, recovery := backup.OpenRecovery(joe, keys, zap.NewNop())
			if !errors.Is(start, want) || !errors.Is(recovery, want) || !bytes.Equal(datadir.Raw(t, joe), before) {
				t.Errorf("start: %v, recover: %v; want %v, and no change", start, recovery, want)
			}
		}
		refused(nil, datakey.ErrNeeded)
		refused(datakey.Outside{datakey.New()}, datakey.ErrWrong)
		if r, err := backup.OpenRecovery(joe, right, zap.NewNop()); r == nil || r.Counts.Keys == 0 {
			t.Errorf("recover doesn't read the state: %v", err) // it refuses a sole voter only after that
		}
		must(t, os.Remove(filepath.Join(joe, datakey.FileName)))
		refused(right, datakey.ErrLost)
	})
}
