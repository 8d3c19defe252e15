package demo

import (
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/internal/system/browser"
)

// Command is `botnode demo`. On a terminal it uses colors and redraws live; elsewhere, or with
// NO_COLOR, it prints plain text.
func Command() *cobra.Command {
	var open, worker bool
	c := &cobra.Command{
		Use:   "demo",
		Short: "Show a failover: kill the leader of three nodes under load",
		Long: `Demo starts a simulated Discord and a cluster of three node processes in a temporary directory.
While users send 200 pings a second, it kills the leader with SIGKILL, restarts it, and moves a
shard. It then reports how many pings were sent, answered, lost and duplicated, and how long the bot
was silent. It needs no internet and no token, takes about 12 seconds, and cleans up after itself.

With --open, the leader's web console opens in your browser. After the kill, the page reconnects
through another node.

With --worker, the nodes run an ordinary discord.js bot. The demo kills the bot's process during a
slash command, redeploys it while a menu is in use, and kills its node. This takes a minute, and
requires Node.js. It uses discord.js 14 from the current directory, or downloads it with npm into a
temporary one.

The exit code is 0 only if nothing was lost or duplicated and every gateway session was resumed.`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), endSignals...)
			defer stop()
			o := Options{Stdout: cmd.OutOrStdout(), Worker: worker}
			if open {
				o.Browse = browser.Open
			}
			if f, ok := o.Stdout.(*os.File); ok && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" {
				if width := terminalWidth(f); width > 0 {
					o.Color = true
					o.Width = width
				}
			}
			return Run(ctx, o)
		},
	}
	c.Flags().BoolVar(&open, "open", false, "watch the demo in the web console, in your browser")
	c.Flags().BoolVar(&worker, "worker", false, "run the demo with a discord.js bot; requires Node.js")
	return c
}
