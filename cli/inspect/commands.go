package inspect

import (
	"github.com/spf13/cobra"

	"github.com/botnode/botnode/cli/remote"
)

// Commands returns the package's top-level commands. doctorDiscord becomes a subcommand of doctor.
func Commands(a *remote.Caller, doctorDiscord *cobra.Command) []*cobra.Command {
	view := viewCommands{a}
	return []*cobra.Command{
		view.statusCommand(), view.wait(), view.doctor(doctorDiscord), view.debug(), view.cache(),
		whyCommand(a), errorsCommand(a), logsCommand(a), consoleCommand(a),
		kvCommands{a}.command(), eventCommands{a}.command(),
		deadLetterCommands{a}.command(), timerCommands{a}.command(),
	}
}
