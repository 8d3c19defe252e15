package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/kvjson"
	"github.com/botnode/botnode/internal/plural"
)

// An import sends importAtOnce requests at a time, each with at most importKeys keys and importBytes bytes. The bot's
// events wait in the log behind what is in flight, so more would delay them.
const (
	importAtOnce = 3
	importKeys   = 2000
	importBytes  = 512 << 10
)

// load is `kv import`: it writes the keys that `kv list --json` printed.
func (a kvCommands) load() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE|-", Short: "Write the keys that kv list --json printed, of this cluster or another one",
		Args: exactly("FILE"),
		Long: "Write the keys that `kv list --json` printed, with their values and the times at which they expire. " +
			"Keys that are there are replaced, others stay. It can be repeated.\n\n" +
			"The whole file is checked first: if anything in it is wrong, nothing is written. " +
			`A file of your own looks like [{"key":"prefix","value":"!"}, {"key":"muted/7","value":true,"ttl":"24h"}].`,
		Example: "  botnode kv list --json > kv.json\n  botnode kv import kv.json --http http://10.0.0.9:7201",
	}
	keepBytes := c.Flags().Bool("keep-bytes", false, "write values that aren't in UTF-8 byte for byte")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		shown := newProgress(a.errOut)
		keys, err := a.readKeys(args[0], *keepBytes, shown)
		if err != nil {
			return err
		}
		n, err := a.writeKeys(ctx, client, keys, shown)
		a.printf("written: %s\n", plural.Of(n, "key"))
		if err != nil {
			a.warnf("the file has %s, and more than %d may be written; the import can be repeated\n",
				plural.Of(len(keys), "key"), n)
		}
		if errors.Is(err, admin.ErrUnknownOutcome) {
			return admin.WithHint(err, "repeat the import when `botnode status` shows a leader")
		}
		return err
	})
}

// readKeys reads and checks a whole file, or standard input for "-".
func (a kvCommands) readKeys(path string, keepBytes bool, shown *progress) ([]fsm.KVChange, error) {
	in, name := a.stdin, "standard input"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, &usageError{err}
		}
		defer func() { _ = f.Close() }()
		in, name = f, path
	}
	now := time.Now()
	list, err := kvjson.Read(in, now, func(keys int) {
		if keys%importKeys == 0 {
			shown.printf("checked %d keys\n", keys)
		}
	})
	if err != nil {
		return nil, admin.WithHint(fileError(name, err),
			"nothing was written; `botnode kv import --help` shows a valid file")
	}
	if list.NotUTF8 != "" && !keepBytes {
		return nil, admin.WithHint(fileError(name, fmt.Errorf("key %q: the value is not in UTF-8", list.NotUTF8)),
			"nothing was written; save the file as UTF-8, or give --keep-bytes if the store held these very bytes")
	}
	keys := slices.DeleteFunc(list.Keys, func(k fsm.KVChange) bool { return inTimeline(k.Key) })
	if n := len(list.Keys) - len(keys); n > 0 {
		a.warnf("%s of a cluster's timeline left out: each cluster keeps its own\n", plural.Of(n, "key"))
	}
	a.notePast(keys, now)
	return keys, nil
}

// notePast warns of keys whose time has passed.
func (p *printer) notePast(keys []fsm.KVChange, now time.Time) {
	var first string
	past := 0
	for _, k := range keys {
		if k.Expires > 0 && k.Expires <= now.UnixMilli() {
			first = cmp.Or(first, k.Key)
			past++
		}
	}
	if past > 0 {
		p.warnf("%s with an expires_ms in the past, beginning with %q: such keys expire at once, and timers fire\n",
			plural.Of(past, "key"), first)
	}
}

// writeKeys writes keys, and returns how many the node has confirmed.
func (p *printer) writeKeys(
	ctx context.Context, client *admin.Client, keys []fsm.KVChange, shown *progress,
) (int, error) {
	var written atomic.Int64
	wrote := func(n int) { shown.printf("written %d of %d keys\n", written.Add(int64(n)), len(keys)) }
	_, err := eachOf(ctx, importAtOnce, batches(keys), func(ctx context.Context, batch []fsm.KVChange) (bool, error) {
		items := make([]admin.KVItem, len(batch))
		for i, k := range batch {
			items[i] = copyOf(k)
		}
		err := client.CopyKVs(ctx, items)
		if err == nil {
			wrote(len(batch))
		}
		return err == nil, err
	})
	if !errors.Is(err, admin.ErrNotFound) && !errors.Is(err, admin.ErrRefused) {
		return int(written.Load()), err
	}
	written.Store(0)
	p.warnf("a node runs an older version, or the rules are held: writing one key a request, which is slower\n")
	return eachOf(ctx, atOnce, keys, func(ctx context.Context, k fsm.KVChange) (bool, error) {
		if err := client.CopyKV(ctx, copyOf(k)); err != nil {
			return false, fmt.Errorf("key %q: %w", k.Key, err)
		}
		wrote(1)
		return true, nil
	})
}

func copyOf(k fsm.KVChange) admin.KVItem {
	return admin.KVItem{Key: k.Key, ValueBase64: k.Value, ExpiresMS: k.Expires}
}

// batches divides keys into requests.
func batches(keys []fsm.KVChange) (all [][]fsm.KVChange) {
	for len(keys) > 0 {
		n, size := 0, 0
		for ; n < min(len(keys), importKeys); n++ {
			size += len(keys[n].Key) + len(keys[n].Value)
			if n > 0 && size > importBytes {
				break
			}
		}
		all, keys = append(all, keys[:n]), keys[n:]
	}
	return all
}
