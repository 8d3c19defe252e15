package start

import (
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file is for the user who types `botnode start` after `botnode stop`, as he would with pm2.

// hintInsteadOfStart names the command that starts the bot of the working directory's project.
func hintInsteadOfStart() string {
	if file, err := project.Find("."); err == nil && file.InGo {
		return "`botnode setup` starts the project's nodes that are down"
	}
	return "`botnode resume` starts the project's bot again after `botnode stop`"
}

// checkArgs is WorkerArgs. In a project's folder it also refuses a start that says nothing about a node.
func (a *Starter) checkArgs(cmd *cobra.Command, args []string) error {
	_, inProject := project.FolderOf(".")
	if !inProject || cmd.ArgsLenAtDash() >= 0 || len(a.Options.Programs) > 0 || a.describesNode(cmd.Flags()) {
		return WorkerArgs(cmd, args)
	}
	return errs.WithHint(
		terminal.Usagef("start runs a node on this computer, but this folder's bot has its own, which %s lists",
			project.FileName),
		hintInsteadOfStart()+"; to run a node here anyway, pass one of its flags, such as --data-dir")
}

// describesNode reports whether a flag, a variable or an earlier start shows that the user means to run a node.
// DISCORD_TOKEN doesn't, since it is the bot's variable too.
func (a *Starter) describesNode(fs *pflag.FlagSet) bool {
	variables := []string{"BOTNODE_TOKEN", input.TokenVar(input.DefaultBot), "STATE_DIRECTORY"}
	for _, d := range input.InScope(input.ScopeStart, input.ScopeSeed) {
		variables = append(variables, d.Env())
	}
	hasVariable := slices.ContainsFunc(variables, func(name string) bool {
		value, _ := a.Env(name)
		return value != ""
	})
	_, err := os.Stat(a.Env.DataDir(""))
	return fs.NFlag() > 0 || hasVariable || err == nil
}

// warnOfProject warns at a node's first start in a project's folder, before its data directory is made.
func (c *Config) warnOfProject(log *zap.Logger) {
	_, inProject := project.FolderOf(".")
	if _, err := os.Stat(c.Node.DataDir); inProject && err != nil {
		log.Warn("starting a new node on this computer, apart from the hosts in "+project.FileName+
			"; a bot that runs in both places answers twice. If you didn't mean that, press Ctrl-C and delete "+
			"the data directory: "+hintInsteadOfStart(),
			zap.String("code", "start_in_project"), zap.String("data_dir", c.Node.DataDir))
	}
}
