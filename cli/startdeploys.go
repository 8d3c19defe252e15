package cli

import (
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// readAcceptDeploys reads --accept-deploys. Without it the command has to be runnable now. It returns only usage
// errors.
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
	c.settings.NeedsRelease = accepts && (err != nil || !survey.HasProgram(c.workDir, command))
	return nil
}
