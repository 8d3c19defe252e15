package start

import (
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// readAcceptDeploys reads --accept-deploys, and checks the worker's command. Without the flag, the command has to be
// runnable now. With the flag, the program may be missing, because a deploy can bring it. It returns only usage errors.
func (c *Config) readAcceptDeploys(fs *pflag.FlagSet, command []string) error {
	accepts := input.BoolFlag(fs, "accept-deploys")
	if len(command) == 0 {
		if accepts {
			return terminal.Usagef("--accept-deploys needs the command that runs the bot: put it after --, " +
				"as in -- node bot.js")
		}
		return nil
	}
	err := worker.Check(command)
	if err != nil && !accepts {
		return terminal.Usagef("%w", err)
	}
	c.Settings.AcceptsDeploys = accepts
	if accepts {
		c.Settings.NeedsRelease = err != nil || !survey.HasProgram(c.workDir, command)
	}
	return nil
}
