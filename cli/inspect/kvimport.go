package inspect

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

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/input/kvjson"
	"github.com/botnode/botnode/internal/operator/errs"
)

// An import sends importConcurrency requests at a time, each with at most ImportKeys keys and importBytes bytes. The
// bot's events are committed through the same Raft log, so larger or more requests would delay them.
const (
	importConcurrency = 3
	ImportKeys        = 2000
	importBytes       = 512 << 10
)

// load is `kv import`: it writes the keys that `kv list --json` printed.
func (a kvCommands) load() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE|-", Short: "Import keys exported with kv list --json",
		Args: terminal.Exactly("FILE"),
		Long: "Import the output of `kv list --json` from this or another cluster, including expiry times. " +
			"Existing keys with the same names are overwritten; other keys are kept. It is safe to repeat.\n\n" +
			"The whole file is validated first: if any of it is invalid, nothing is written. " +
			"You can also write the file yourself:\n\n  " +
			`[{"key":"prefix","value":"!"}, {"key":"muted/7","value":true,"ttl":"24h"}]`,
		Example: "  botnode kv list --json > kv.json\n  botnode kv import kv.json --http http://10.0.0.9:7201",
	}
	keepBytes := c.Flags().Bool("keep-bytes", false, "accept values that aren't valid UTF-8, "+
		"and import their bytes unchanged")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		shown := terminal.NewProgress(a.ErrOut)
		keys, err := a.readKeys(args[0], *keepBytes, shown)
		if err != nil {
			return err
		}
		n, err := writeKeys(ctx, client, keys, shown)
		a.Printf("written: %s\n", plural.Of(n, "key"))
		if err != nil {
			a.Warnf("import of %s incomplete: at least %d written; it is safe to repeat the import\n",
				plural.Of(len(keys), "key"), n)
		}
		if errors.Is(err, errs.ErrUnknownOutcome) {
			return errs.WithHint(err, "repeat the import when `botnode status` shows a leader")
		}
		return err
	})
}

// readKeys reads and checks a whole file, or standard input for "-".
func (a kvCommands) readKeys(path string, keepBytes bool, shown *terminal.Progress) ([]kvjson.Item, error) {
	in := a.Stdin
	name := "standard input"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, &terminal.UsageError{Err: err}
		}
		defer func() { _ = f.Close() }()
		in = f
		name = path
	}
	now := time.Now()
	opts := kvjson.Options{MaxKey: fsm.MaxKey, MaxValue: fsm.MaxValue, Now: now}
	opts.Progress = func(keys int) {
		if keys%ImportKeys == 0 {
			shown.Printf("checked %d keys\n", keys)
		}
	}
	list, err := kvjson.Read(in, opts)
	if err != nil {
		return nil, errs.WithHint(terminal.FileError(name, err),
			"nothing was written; `botnode kv import --help` shows a valid file")
	}
	if list.NotUTF8 != "" && !keepBytes {
		return nil, errs.WithHint(
			terminal.FileError(name, fmt.Errorf("key %q: the value is not valid UTF-8", list.NotUTF8)),
			"nothing was written; save the file as UTF-8, or pass --keep-bytes to import the bytes unchanged")
	}
	keys := slices.DeleteFunc(list.Keys, func(k kvjson.Item) bool { return inTimeline(k.Key) })
	if n := len(list.Keys) - len(keys); n > 0 {
		a.Warnf("skipped %s of the source cluster's timeline (its history of status changes), "+
			"which applies only to that cluster\n", plural.Of(n, "key"))
	}
	notePast(a.Printer, keys, now)
	return keys, nil
}

// notePast warns of keys whose expiry time has already passed.
func notePast(p *terminal.Printer, keys []kvjson.Item, now time.Time) {
	var first string
	past := 0
	for _, k := range keys {
		if k.Expires > 0 && k.Expires <= now.UnixMilli() {
			first = cmp.Or(first, k.Key)
			past++
		}
	}
	if past > 0 {
		p.Warnf("the file has %s with an expires_ms in the past (first: %q): "+
			"such keys expire immediately, and such timers fire\n",
			plural.Of(past, "key"), first)
	}
}

// writeKeys writes keys, and returns how many the node has confirmed.
func writeKeys(
	ctx context.Context, client *api.Client, keys []kvjson.Item, shown *terminal.Progress,
) (int, error) {
	var written atomic.Int64
	wrote := func(n int) { shown.Printf("written %d of %d keys\n", written.Add(int64(n)), len(keys)) }
	_, err := remote.SendAll(ctx, importConcurrency, batches(keys),
		func(ctx context.Context, batch []kvjson.Item) (bool, error) {
			items := make([]api.KVItem, len(batch))
			for i, k := range batch {
				items[i] = copyOf(k)
			}
			err := client.CopyKVs(ctx, items)
			if err == nil {
				wrote(len(batch))
			}
			return err == nil, err
		})
	return int(written.Load()), err
}

func copyOf(k kvjson.Item) api.KVItem {
	return api.KVItem{Key: k.Key, ValueBase64: k.Value, ExpiresMS: k.Expires}
}

// batches divides keys into requests.
func batches(keys []kvjson.Item) (all [][]kvjson.Item) {
	for len(keys) > 0 {
		var n, size int // the batch's keys and bytes
		for ; n < min(len(keys), ImportKeys); n++ {
			size += len(keys[n].Key) + len(keys[n].Value)
			if n > 0 && size > importBytes {
				break
			}
		}
		all = append(all, keys[:n])
		keys = keys[n:]
	}
	return all
}
