package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/node"
)

func (a snapshotCommands) release() *cobra.Command {
	c := &cobra.Command{
		Use: "release", Short: "Let the bots of a held cluster run", Args: exactly(),
		Long: "Let the bots run that are held since a restore, or since a start with --hold-bots. " +
			"They connect to the Discord of their configuration, with this cluster's tokens. " +
			"Unhandled events, and timers and schedules that are due, run at once.\n\n" +
			"Stop the cluster that saved the backup first: both would do everything.",
	}
	return a.remote(c, commandTimeout, func(ctx context.Context, client *admin.Client, _ []string) error {
		res, err := client.ReleaseBots(ctx)
		switch {
		case err != nil:
			return err
		case res.Was == "":
			a.printf("the bots aren't held\n")
		default:
			a.printf("the bots are released; `botnode wait --for ready` waits for them\n")
		}
		return nil
	})
}

// checkHoldBots refuses settings with which --hold-bots would hold nothing.
func checkHoldBots(o *node.Options) error {
	switch {
	case !o.Bootstrap:
		return usagef("--hold-bots needs --bootstrap: it holds a new cluster, " +
			"and nodes that join that are held with it")
	case o.HoldRules != 0 && o.HoldRules < fsm.RulesHoldBots:
		return usagef("--hold-bots needs rules %d, which --hold-rules %d holds back: "+
			"start this node without --hold-rules",
			fsm.RulesHoldBots, o.HoldRules)
	}
	return nil
}

// warnOfOrigin says that the cluster which saved a backup still answers at addr, if addr isn't "".
func (a snapshotCommands) warnOfOrigin(cluster, addr, advice string) {
	if addr != "" {
		a.warnf("cluster %s, which saved the backup, still answers at %s: two clusters of one bot do "+
			"everything twice; %s\n",
			cluster, addr, advice)
	}
}

// tellRestored says what a restore has done, and what the bots do next.
func (a snapshotCommands) tellRestored(res admin.RestoreResult, took time.Duration) {
	done := fmt.Sprintf("restored in %s: generation %d of cluster %s", durationText(took), res.Generation,
		res.ClusterID)
	if res.Held != "" {
		a.printf("%s\nthe bots are held: %s\nnothing connects or runs until `botnode release`\n", done, res.Held)
		a.warnOfOrigin(res.FromCluster, res.OriginAddr, "don't release this one while that one runs")
		return
	}
	a.printf("%s; `botnode wait --for ready` waits for the bot\n", done)
	if !res.SessionsKept {
		a.printf("%s\n", freshSessions)
	}
	a.warnOfOrigin(res.FromCluster, res.OriginAddr, "stop one of them now")
}
