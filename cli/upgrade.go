package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

func (a nodeCommands) upgrade() *cobra.Command {
	finalize := &cobra.Command{
		Use: "finalize", Short: "Finish an upgrade that was started with --hold-rules", Args: exactly(),
		Long: "Switch the cluster to this release's data format (rules version), " +
			"even though nodes were started with --hold-rules. All nodes must be up and running this release.\n\n" +
			"This can't be undone: the previous release can then no longer open the data directories, " +
			"or backups saved afterwards.",
	}
	a.remote(finalize, commandTimeout, func(ctx context.Context, c *api.Client, _ []string) error {
		res, err := c.FinalizeUpgrade(ctx)
		switch {
		case err != nil:
			return err
		case res.Rules == res.Before:
			a.printf("nothing to finalize: data format (rules version) %d is already active\n", res.Rules)
		default:
			a.printf("data format (rules version) %d is now active (was %d); "+
				"if you have set --hold-rules yourself, remove it from the nodes' settings\n",
				res.Rules, res.Before)
		}
		return nil
	})
	return group("upgrade", "Finalize a rolling upgrade", nil, finalize)
}

// heldRules checks the value of --hold-rules. A value below fsm.OldestRules is accepted, since hosts keep the setting of
// an earlier upgrade.
func heldRules(n int) (uint64, error) {
	if n < 0 || n > fsm.KnownRules {
		return 0, usagef("--hold-rules must be between %d and %d, not %d: set it to the data format "+
			"(rules version) of the release that you may roll back to, or to 0 to turn it off",
			fsm.OldestRules, fsm.KnownRules, n)
	}
	return uint64(n), nil
}
