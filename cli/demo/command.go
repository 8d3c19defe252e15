package demo

import (
	"os"
	"os/signal"

	"github.com/spf13/cobra"
)

// Command is `botnode demo`. On a terminal it uses colors and redraws live; elsewhere, or with
// NO_COLOR, it prints plain text.
func Command() *cobra.Command {
	open, worker := false, false
	c := &cobra.Command{
		Use:   "demo",
		Short: "Kill the leader of three nodes under load and see what it costs",
		Long: `Demo starts a simulated Discord and three nodes as real processes in a temporary folder, joins
them, lets users write 200 pings a second, kills the leader with SIGKILL, starts it again, moves a
shard, and shows the ledger: what was sent, answered, lost and duplicated, and how long the bot was
silent. It needs no internet and no token, takes about 12 seconds, and leaves nothing behind.

With --open the leader's console opens in your browser, and you see it there: the page goes on
through another node.

With --worker the nodes run an ordinary discord.js bot. Its process is killed, it is deployed anew,
and its node is killed. That needs Node.js, and discord.js 14: that of the current folder, or else
npm downloads it into a temporary one.

It exits with 0 only if nothing was lost or duplicated and no session had to be begun anew.`,
		Args:          cobra.NoArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), endSignals...)
			defer stop()
			o := Options{Stdout: cmd.OutOrStdout(), Worker: worker}
			if open {
				o.Browse = browse
			}
			if f, ok := o.Stdout.(*os.File); ok && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" {
				if width := terminalWidth(f); width > 0 {
					o.Color, o.Width = true, width
				}
			}
			return Run(ctx, o)
		},
	}
	c.Flags().BoolVar(&open, "open", false, "show it in the console, in your browser")
	c.Flags().BoolVar(&worker, "worker", false, "show it with a discord.js bot; needs Node.js")
	return c
}
