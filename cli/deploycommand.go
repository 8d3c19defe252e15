package cli

import (
	"path/filepath"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// This file takes the bot's command from the project file into a release, and shows the commands of releases.

// projectFile returns the project file that goes with a deploy of dir, or nil if there is no such file. A file above
// dir may be a stranger's, so it counts only if the cluster was found by it.
func (a deployCommands) projectFile(dir string) (*project.File, error) {
	folder, found := project.FolderOf(dir)
	if !found {
		return nil, nil //nolint:nilnil // the release keeps the current command
	}
	deployed, _ := filepath.Abs(dir) // FolderOf has done the same
	if mayBeStrangers := folder != deployed && folder != a.target.botFolder; mayBeStrangers {
		a.warnf("the command in %s doesn't count, since that file is outside of the deployed folder\n",
			visible(filepath.Join(folder, project.FileName)))
		return nil, nil //nolint:nilnil // as above
	}
	file, err := project.Read(folder)
	if err != nil {
		return nil, &usageError{err}
	}
	return file, nil
}

// commandForHosts returns a command that was typed on a system as a project's hosts need it. Another node may run that
// same system.
func (a *caller) commandForHosts(system string, command []string) ([]string, error) {
	if a.target.botFolder == "" {
		return command, nil
	}
	command, err := pack.CommandForNodes(system, a.target.botFolder, command)
	if err != nil {
		return nil, &usageError{err}
	}
	return command, nil
}

// fitTo tells the user of a new command.
func (p *deployPlan) fitTo(base *api.ReleaseSums) {
	o := p.options
	p.runningCommand = base.Command
	if p.mayBeAnotherCluster(base) {
		o.Command = nil
		p.warnf("the nodes keep their own command, which isn't that of %s: --http, or the admin token in the "+
			"environment, may belong to another cluster than the project's. If it is the project's, deploy once "+
			"with neither of them\n", project.FileName)
	}
	p.tellOfCommand(base.Command)
}

// mayBeAnotherCluster reports whether the project's command would replace one that the nodes were given on purpose, as
// those of a staging cluster may be. A cluster whose release has a command follows a project file already.
func (p *deployPlan) mayBeAnotherCluster(base *api.ReleaseSums) bool {
	command := wordsOf(p.options.Command)
	runsOwnCommand := len(base.Command) > 0 && findRelease(p.list, p.list.Current).Command == nil
	return !p.isProjectsCluster && runsOwnCommand && len(command) > 0 && !slices.Equal(command, base.Command)
}

// tellOfCommand says if the deploy changes the bot's command. It doesn't quote the one that runs now, which may have a
// secret that the project file, and so the log of a CI, has never had.
func (p *deployPlan) tellOfCommand(now []string) {
	if p.options.Command == nil {
		return
	}
	command := *p.options.Command
	if len(command) == 0 { // an empty list changes only a command that a release has
		now = wordsOf(findRelease(p.list, p.list.Current).Command)
	}
	if !slices.Equal(command, now) {
		p.printf("the bot's command changes to %s\n", commandText(command))
	}
}

// tellOfEarlierCommand says if a rollback changes the bot's command.
func (r *rollout) tellOfEarlierCommand() {
	command := wordsOf(findRelease(&r.before, r.number).Command)
	if !slices.Equal(command, wordsOf(findRelease(&r.before, r.before.Current).Command)) {
		r.printf("the bot's command goes back to %s\n", commandText(command))
	}
}

// showCommands prints the command of each release that has another than the release before it.
func (a deployCommands) showCommands(releases []api.Release) {
	var before []string
	for _, r := range releases {
		if command := wordsOf(r.Command); !slices.Equal(command, before) {
			a.printf("from release %d on, the command is %s\n", r.Number, commandText(command))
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
	return "`" + string(visible(shellword.Join(command))) + "`"
}
