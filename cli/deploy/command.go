package deploy

import (
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// This file takes the bot's command from the project file into a release, and shows the commands of releases.

// projectFile returns the project file that goes with a deploy of dir, or nil if there is no such file. A file above
// dir may be a stranger's, so it counts only if the cluster was found by it.
func (a CodeCommands) projectFile(dir string) (*project.File, error) {
	folder, found := project.FolderOf(dir)
	if !found {
		return nil, nil //nolint:nilnil // the release keeps the current command
	}
	deployed, _ := filepath.Abs(dir) // FolderOf has done the same
	if mayBeStrangers := folder != deployed && folder != a.Target.BotFolder; mayBeStrangers {
		a.Warnf("the command in %s doesn't count, since that file is outside of the deployed folder\n",
			terminal.Visible(filepath.Join(folder, project.FileName)))
		return nil, nil //nolint:nilnil // as above
	}
	file, err := project.Read(folder)
	if err != nil {
		return nil, &terminal.UsageError{Err: err}
	}
	return file, nil
}

// commandForHosts returns a command that was typed on a system as a project's hosts need it. Another node may run that
// same system.
func commandForHosts(a *remote.Caller, system string, command []string) ([]string, error) {
	if a.Target.BotFolder == "" {
		return command, nil
	}
	command, err := pack.CommandForNodes(system, a.Target.BotFolder, command)
	if err != nil {
		return nil, &terminal.UsageError{Err: err}
	}
	return command, nil
}

// fitTo tells the user of a new command.
func (p *Plan) fitTo(base *api.ReleaseSums) {
	o := p.Options
	p.runningCommand = base.Command
	if p.mayBeAnotherCluster(base) {
		o.Command = nil
		p.Warnf("the nodes keep their own command, which isn't that of %s: --http, or the admin token in the "+
			"environment, may belong to another cluster than the project's. If it is the project's, deploy once "+
			"with neither of them\n", project.FileName)
	}
	p.tellOfCommand(base.Command)
}

// mayBeAnotherCluster reports whether the project's command would replace one that the nodes were given on purpose, as
// those of a staging cluster may be. A cluster whose release has a command follows a project file already.
func (p *Plan) mayBeAnotherCluster(base *api.ReleaseSums) bool {
	command := wordsOf(p.Options.Command)
	runsOwnCommand := len(base.Command) > 0 && backup.FindRelease(p.List, p.List.Current).Command == nil
	return !p.isProjectsCluster && runsOwnCommand && len(command) > 0 && !slices.Equal(command, base.Command)
}

// tellOfCommand says if the deploy changes the bot's command. It doesn't quote the one that runs now, which may have a
// secret that the project file, and so the log of a CI, has never had.
func (p *Plan) tellOfCommand(now []string) {
	if p.Options.Command == nil {
		return
	}
	command := *p.Options.Command
	if len(command) == 0 { // an empty list changes only a command that a release has
		now = wordsOf(backup.FindRelease(p.List, p.List.Current).Command)
	}
	if !slices.Equal(command, now) {
		p.Printf("the bot's command changes to %s\n", commandText(command))
	}
}

// tellOfEarlierCommand says if a rollback changes the bot's command.
func (r *rollout) tellOfEarlierCommand() {
	command := wordsOf(backup.FindRelease(&r.before, r.number).Command)
	if !slices.Equal(command, wordsOf(backup.FindRelease(&r.before, r.before.Current).Command)) {
		r.Printf("the bot's command goes back to %s\n", commandText(command))
	}
}

// showCommands prints the command of each release that has another than the release before it.
func (a CodeCommands) showCommands(releases []api.Release) {
	var before []string
	for _, r := range releases {
		if command := wordsOf(r.Command); !slices.Equal(command, before) {
			a.Printf("from release %d on, the command is %s\n", r.Number, commandText(command))
			before = command
		}
	}
}

func wordsOf(command *[]string) []string {
	if command == nil {
		return nil
	}
	return *command
}

func commandText(command []string) string {
	if len(command) == 0 {
		return "the one that each node was started with"
	}
	return "`" + string(terminal.Visible(shellword.Join(command))) + "`"
}
