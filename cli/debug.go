package cli

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
)

func (a viewCommands) debug() *cobra.Command {
	c := &cobra.Command{
		Use: "bundle [FILE]", Short: "Write what all nodes tell of themselves to one file, to be sent to whoever helps",
		Long: "Write to one file (zip), with a folder for each node: its status, the end of its log, its goroutines, profiles of processor and memory, its settings, the bots' configurations and the metrics. Without FILE its name is botnode-debug-TIME.zip.\n\n" +
			"Tokens, keys and passwords are left out, and what the bot stores or sees, too; names of nodes, addresses and ids of guilds are in it. It takes the right admin.",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return usagef("%s takes one FILE", cmd.CommandPath())
			}
			return nil
		},
	}
	seconds := c.Flags().Int("seconds", 5, "how long to watch the nodes' processors, at most 30; 0 for not at all")
	force := forceFlag(c)
	a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		path := "botnode-debug-" + time.Now().UTC().Format("20060102-150405") + ".zip"
		if len(args) == 1 {
			path = args[0]
		}
		ctx, cancel := context.WithTimeout(ctx, time.Duration(*seconds)*time.Second+commandTimeout)
		defer cancel()
		var n int64
		err := writeFile(path, *force, func(f *os.File) (err error) {
			n, err = client.DebugBundle(ctx, f, time.Duration(*seconds)*time.Second)
			return err
		})
		if err != nil {
			return err
		}
		a.printf("%s: %s\n", path, bytesText(uint64(n))) //nolint:gosec // a size
		return nil
	})
	return group("debug", "Look into running nodes", nil, c)
}
