package backup

import (
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/remote"
)

// Commands returns the package's top-level commands.
func Commands(a *remote.Caller) []*cobra.Command {
	backups := backupCommands{a}
	return []*cobra.Command{backups.command(), backups.recover(), backups.unhold()}
}
