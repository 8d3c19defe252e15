package inspect

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a viewCommands) debug() *cobra.Command {
	c := &cobra.Command{
		Use: "bundle [FILE]", Short: "Collect diagnostics from all nodes into a zip file",
		Long: "Write a zip file with a directory for each node: its status, recent log, goroutines, " +
			"CPU and heap profiles, settings, bot configurations and metrics. " +
			"FILE defaults to botnode-debug-TIME.zip.\n\n" +
			"The bundle omits tokens, keys, passwords, and all that the bot prints, stores or receives. " +
			"It includes node names, addresses and guild IDs. Requires the admin right.",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return terminal.Usagef("%s takes at most one FILE", cmd.CommandPath())
			}
			return nil
		},
	}
	seconds := c.Flags().Int("seconds", 5, "length of the CPU profile in seconds, at most 30; 0 skips it")
	force := terminal.ForceFlag(c)
	a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		path := "botnode-debug-" + time.Now().UTC().Format("20060102-150405") + ".zip"
		if len(args) == 1 {
			path = args[0]
		}
		ctx, cancel := context.WithTimeout(ctx, time.Duration(*seconds)*time.Second+remote.CommandTimeout)
		defer cancel()
		var n int64
		err := terminal.WriteFile(path, *force, func(f *os.File) (err error) {
			n, err = client.DebugBundle(ctx, f, time.Duration(*seconds)*time.Second)
			return err
		})
		if err != nil {
			return err
		}
		a.Printf("%s: %s\n", path, terminal.BytesText(uint64(n))) //nolint:gosec // a size
		return nil
	})
	return terminal.Group("debug", "Collect diagnostics from running nodes", nil, c)
}
