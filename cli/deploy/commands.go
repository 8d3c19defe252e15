package deploy

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/remote"
)

// Commands returns the package's top-level commands. notify subscribes to the signals that end an exec.
func Commands(a *remote.Caller, notify func() (<-chan os.Signal, func())) []*cobra.Command {
	deploys := CodeCommands{a}
	workers := workerCommands{a}
	return []*cobra.Command{
		deploys.deploy(), deploys.rollback(), deploys.releases(),
		workers.command(), workers.stop(), workers.resume(), workers.restart(),
		fileCommands{a}.command(), envCommands{a}.command(), execCommand(a, notify),
	}
}
