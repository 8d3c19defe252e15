package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

// unhold returns the command that starts bots which are on hold. Bots are put on hold so that a cluster that was
// restored from a backup doesn't act beside the cluster that saved the backup.
func (a backupCommands) unhold() *cobra.Command {
	c := &cobra.Command{
		Use: "unhold", Short: "Start bots that were put on hold by a restore or --hold-bots", Args: terminal.Exactly(),
		Long: "Start the bots that were put on hold by a restore or by --hold-bots. " +
			"They connect to the Discord API in their configuration, using this cluster's tokens. " +
			"Unhandled events, and timers and schedules that are due, run immediately.\n\n" +
			"First stop the cluster that saved the backup, or both clusters will handle every event.",
	}
	return a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, _ []string) error {
		res, err := client.ReleaseBots(ctx)
		switch {
		case err != nil:
			return err
		case res.Was == "":
			a.Printf("nothing to do: the bots aren't on hold\n")
		default:
			a.Printf("the bots are no longer on hold; run `botnode wait --for ready` to wait for them\n")
		}
		return nil
	})
}

// warnOfOrigin says that the cluster which saved a backup still answers at addr, if addr isn't "".
func (a backupCommands) warnOfOrigin(cluster, addr, advice string) {
	if addr != "" {
		a.Warnf("cluster %s, which saved the backup, is still running at %s: "+
			"two clusters for one bot handle every event twice; %s\n",
			cluster, addr, advice)
	}
}

// printRestored says what a restore has done, and what the bots do next.
func (a backupCommands) printRestored(res api.RestoreResult, took time.Duration) {
	done := fmt.Sprintf(
		"restored in %s; this is now generation %d of cluster %s (each restore or recovery starts a new generation)",
		terminal.DurationText(took), res.Generation, res.ClusterID)
	if res.Held != "" {
		a.Printf("%s\nthe bots are held: %s\nnothing connects or runs until you run `botnode unhold`\n",
			done, res.Held)
		a.warnOfOrigin(res.FromCluster, res.OriginAddr,
			"don't run `botnode unhold` while the other cluster is running")
		return
	}
	a.Printf("%s; run `botnode wait --for ready` to wait for the bot\n", done)
	if !res.SessionsKept {
		a.Printf("%s\n", freshSessions)
	}
	a.warnOfOrigin(res.FromCluster, res.OriginAddr, "stop one of the clusters now")
}
