package cli

import (
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// readAcceptDeploys reads --accept-deploys, and checks the worker's command. Without the flag, the command has to be
// runnable now. With the flag, the program may be missing, because a deploy can bring it. It returns only usage errors.
func (c *startConfig) readAcceptDeploys(fs *pflag.FlagSet, command []string) error {
	accepts := boolFlag(fs, "accept-deploys")
	if len(command) == 0 {
		if accepts {
			return usagef("--accept-deploys needs the command that runs the bot: put it after --, as in -- node bot.js")
		}
		return nil
	}
	err := worker.Check(command)
	if err != nil && !accepts {
		return usagef("%w", err)
	}
	c.settings.AcceptsDeploys = accepts
	if accepts {
		c.settings.NeedsRelease = err != nil || !survey.HasProgram(c.workDir, command)
	}
	return nil
}
