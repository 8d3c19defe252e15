package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
)

func (a nodeCommands) upgrade() *cobra.Command {
	finalize := &cobra.Command{
		Use: "finalize", Short: "Bring the rules that --hold-rules holds back into force", Args: exactly(),
		Long: "Bring the rules of this version into force, although nodes were started with --hold-rules. " +
			"All nodes must be up, and run this version.\n\n" +
			"It can't be undone: the previous version then refuses the data directories, " +
			"and backups that are saved afterwards.",
	}
	a.remote(finalize, commandTimeout, func(ctx context.Context, c *admin.Client, _ []string) error {
		res, err := c.FinalizeUpgrade(ctx)
		switch {
		case err != nil:
			return err
		case res.Rules == res.Before:
			a.printf("rules %d are in force already\n", res.Rules)
		default:
			a.printf("rules %d are in force instead of %d; take --hold-rules out of the nodes' settings\n",
				res.Rules, res.Before)
		}
		return nil
	})
	return group("upgrade", "Upgrades that can be taken back", nil, finalize)
}

// heldRules checks the value of --hold-rules.
func heldRules(n int) (uint64, error) {
	if n != 0 && (n < fsm.OldestHeldRules || n > fsm.KnownRules) {
		return 0, usagef("--hold-rules: this version can hold rules %d to %d, not %d: "+
			"give those of the version to go back to, or 0 to hold none", fsm.OldestHeldRules, fsm.KnownRules, n)
	}
	return uint64(n), nil
}
