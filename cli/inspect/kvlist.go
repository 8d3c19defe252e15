package inspect

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
)

// list prints the store page by page, however large it is.
func (a kvCommands) list() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List keys with their versions and values", Args: terminal.Exactly(),
		Long: "List keys with their versions and values. " +
			"With --json, values are printed in full, in the format that `kv import` reads. " +
			"The --json output also includes timers, which are stored as keys; to view timers, use `timer list`.",
	}
	prefix := c.Flags().String("prefix", "", "only keys with this prefix")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		show := a.table()
		read := client.KVPageWithoutTimers
		if *asJSON {
			show = remote.JSONArray[api.KVItem](a.Printer)
			read = client.KVPage
		}
		return remote.EachPage(ctx, func(ctx context.Context, cursor string) ([]api.KVItem, string, error) {
			items, next, err := read(ctx, *prefix, cursor, 0)
			if !strings.HasPrefix(*prefix, "botnode/time") {
				items = slices.DeleteFunc(items, func(it api.KVItem) bool { return inTimeline(it.Key) })
			}
			return items, next, err
		}, show)
	})
}

// inTimeline reports whether a key belongs to the cluster's timeline, which is kept in a bot's store.
func inTimeline(key string) bool { return strings.HasPrefix(key, fsm.TimelinePrefix) }

func (a kvCommands) table() func([]api.KVItem, bool) error {
	t := terminal.NewTable(a.Style, "key", ">version", "value")
	return func(items []api.KVItem, _ bool) error {
		for _, it := range items {
			t.Add(keyText(it.Key), it.Version, terminal.Shorten(valueText(it), 60))
		}
		_, err := io.WriteString(a.Out, t.Page())
		return err
	}
}
