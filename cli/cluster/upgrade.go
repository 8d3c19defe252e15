package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a nodeCommands) upgrade() *cobra.Command {
	finalize := &cobra.Command{
		Use: "finalize", Short: "Finish an upgrade that was started with --hold-rules", Args: terminal.Exactly(),
		Long: "Switch the cluster to this release's data format (rules version), " +
			"even though nodes were started with --hold-rules. All nodes must be up and running this release.\n\n" +
			"This can't be undone: the previous release can then no longer open the data directories, " +
			"or backups saved afterwards.",
	}
	a.Remote(finalize, remote.CommandTimeout, func(ctx context.Context, c *api.Client, _ []string) error {
		res, err := c.FinalizeUpgrade(ctx)
		switch {
		case err != nil:
			return err
		case res.Rules == res.Before:
			a.Printf("nothing to finalize: data format (rules version) %d is already active\n", res.Rules)
		default:
			a.Printf("data format (rules version) %d is now active (was %d); "+
				"if you have set --hold-rules yourself, remove it from the nodes' settings\n",
				res.Rules, res.Before)
		}
		return nil
	})
	return terminal.Group("upgrade", "Finalize a rolling upgrade", nil, finalize)
}
