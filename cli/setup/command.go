package setup

import (
	"context"
	"fmt"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
)

// The bot's command is written in the project file, and a deploy brings it to the cluster. A node's service has a
// command too, which serves the releases that have none. Setup never changes that one.

// currentCommand returns the command of the current release, or nil.
func currentCommand(list *api.ReleaseList) []string {
	for _, r := range list.Releases {
		if r.Number == list.Current && r.Command != nil {
			return *r.Command
		}
	}
	return nil
}

// serviceCommand returns the command that the nodes' services are to have.
func (f *facts) serviceCommand() []string {
	if first := f.firstRecord(); first != nil {
		return first.Command
	}
	return f.request.Command
}

// commandWith returns the command that the nodes run for a release. ofRelease is nil if the release has none.
func (f *facts) commandWith(ofRelease []string) []string {
	if ofRelease != nil {
		return ofRelease
	}
	return f.serviceCommand()
}

// deploysCommand reports whether the bot has to be deployed again to get the command of the command line. The project
// file's command is no reason for that: a run that replaces a machine must not undo a rollback.
func (f *facts) deploysCommand() bool {
	return f.hasServed() && f.namesCommand && !slices.Equal(f.request.Command, f.commandWith(f.cluster.command))
}

// plannedCommand returns the command that the bot has at the end of the run.
func (f *facts) plannedCommand() []string {
	if f.hasServed() && !f.namesCommand {
		return f.commandWith(f.cluster.command)
	}
	return f.request.Command
}

// verifyCommand tells the user if the bot has another command than the project file, as after a rollback or a restore.
// That is an error if the command line has named the command.
func (r *run) verifyCommand(ctx context.Context, client *api.Client) error {
	var list api.ReleaseList
	err := try(ctx, startWait, func(ctx context.Context) (err error) {
		list, err = client.Releases().Progress(ctx, 0)
		return err
	})
	if err != nil || slices.Equal(r.found.commandWith(currentCommand(&list)), r.Command) {
		return err
	}
	what := fmt.Sprintf("the bot doesn't run `%s`, which %s has, but the command of an earlier deploy",
		shellword.Join(r.Command), project.FileName)
	const cure = "`botnode deploy` changes that"
	if r.namesCommand {
		return errs.WithHint(fmt.Errorf("%w: %s", errs.ErrRefused, what), cure)
	}
	r.printf("note: %s; %s\n", what, cure)
	return nil
}
