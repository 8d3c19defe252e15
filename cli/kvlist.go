package cli

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/plural"
)

// list prints the store page by page, however large it is.
func (a kvCommands) list() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List keys with their versions and values", Args: exactly(),
		Long: "List keys with their versions and values. With --json it prints all of each, for programs and for `kv import`. " +
			"Timers are keys, too; without --json they are left to `timer list`.",
	}
	prefix := c.Flags().String("prefix", "", "only keys that start with it")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		show, read := a.table(), client.KVPageWithoutTimers
		if *asJSON {
			show, read = jsonArray[admin.KVItem](a.printer), client.KVPage
		}
		return eachPage(ctx, func(ctx context.Context, cursor string) ([]admin.KVItem, string, error) {
			return read(ctx, *prefix, cursor, 0)
		}, show)
	})
}

func (a kvCommands) table() func([]admin.KVItem, bool) error {
	t := newTable(a.style, "key", ">version", "value")
	return func(items []admin.KVItem, _ bool) error {
		for _, it := range items {
			t.add(keyText(it.Key), it.Version, shorten(valueText(it), 60))
		}
		_, err := io.WriteString(a.out, t.page())
		return err
	}
}

// importPage is how many keys are read from a file before they are written.
const importPage = 500

// load is `kv import`: it writes the keys that `kv list --json` printed.
func (a kvCommands) load() *cobra.Command {
	c := &cobra.Command{
		Use: "import FILE|-", Short: "Write the keys that kv list --json printed, of this cluster or another one", Args: exactly("FILE"),
		Long:    "Write the keys that `kv list --json` printed, with their values and the times at which they go. Keys that are there are replaced, others stay. It can be repeated.",
		Example: "  botnode kv list --json > kv.json\n  botnode kv import kv.json --http http://10.0.0.9:7201",
	}
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		in := a.stdin
		if args[0] != "-" {
			f, err := os.Open(args[0])
			if err != nil {
				return &usageError{err}
			}
			defer func() { _ = f.Close() }()
			in = f
		}
		n, err := importKV(ctx, client, in)
		a.printf("written: %s\n", plural.Of(n, "key"))
		return err
	})
}

// importKV writes the keys of a JSON array, and returns how many it wrote.
func importKV(ctx context.Context, client *admin.Client, from io.Reader) (done int, err error) {
	in := json.NewDecoder(bufio.NewReader(from))
	if begin, err := in.Token(); err != nil || begin != json.Delim('[') {
		return 0, usagef("this is no list of keys that `kv list --json` printed")
	}
	write := func(ctx context.Context, it admin.KVItem) (bool, error) {
		if err := client.CopyKV(ctx, it); err != nil {
			return false, fmt.Errorf("key %q: %w", it.Key, err)
		}
		return true, nil
	}
	for in.More() {
		var page []admin.KVItem
		for len(page) < importPage && in.More() {
			var it admin.KVItem
			err := in.Decode(&it)
			if err == nil && it.Key == "" {
				err = errors.New("it has no key")
			}
			if err != nil {
				return done, usagef("after %s: an object isn't one that `kv list --json` printed: %w", plural.Of(done+len(page), "key"), err)
			}
			page = append(page, it)
		}
		n, err := eachOf(ctx, page, write)
		if done += n; err != nil {
			return done, err
		}
	}
	if _, err := in.Token(); err != nil {
		return done, usagef("the list of keys is cut off: %w", err)
	}
	return done, nil
}
