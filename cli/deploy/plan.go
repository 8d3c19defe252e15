package deploy

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/pack"
	"github.com/botnode/botnode/worker/releases"
)

// Plan decides, before anything is changed, what a deploy does besides sending the code: whether it builds, and
// which files it sends as secrets.
//
// A first deploy asks the user. Without a terminal it names the flag instead, and refuses only if the bot would clearly
// lack something: many scripts deploy a bot that runs from its sources, or that gets its secrets from the nodes.
type Plan struct {
	*terminal.Printer
	Answers *bufio.Reader // nil without a terminal
	Packed  *pack.Packed
	List    *api.ReleaseList
	Options *api.DeployOptions
	// sendsSecrets is the value of --secrets, or nil if that flag wasn't given.
	sendsSecrets *bool
	// isProjectsCluster says that the cluster was found by the project file.
	isProjectsCluster bool
	// allowsOtherBot is the value of --yes.
	allowsOtherBot bool

	Secrets []string // the files to put among the replicated files
	offered []string // the files that the user was told of as possible secrets
	// runningCommand is the command that the bot has before the deploy.
	runningCommand []string
}

// Answers returns where the user types, or nil without a terminal.
func Answers(a *remote.Caller) *bufio.Reader {
	if in, ok := a.Stdin.(*os.File); ok && terminal.IsTerminal(in) {
		return bufio.NewReader(in)
	}
	return nil
}

// Decide completes the plan, or says what to type. A script learns of all the flags that it needs at once.
func (p *Plan) Decide(ctx context.Context) error {
	if !hasCommand(p.Options.Install, newestRelease(p.List).HasInstall) {
		if err := p.Packed.CheckWorkspace(); err != nil {
			return err
		}
	}
	if err := p.addProgram(); err != nil {
		return err
	}
	needs := p.decideBuild(ctx)
	if len(needs) == 0 {
		needs = p.needsIgnoredScript()
	}
	needs = append(needs, p.decideSecrets(ctx)...)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if len(needs) > 0 {
		return fmt.Errorf("%w: nothing was changed, because the bot would lack something:\n%s",
			errs.ErrRefused, p.WithProgramName(strings.Join(needs, "\n")))
	}
	return nil
}

// addProgram sends the compiled program that the bot's command starts, unless the nodes may make their own.
func (p *Plan) addProgram() error {
	if p.nodesMayMakeProgram() {
		return nil
	}
	return p.Packed.AddProgram(p.command())
}

// needsIgnoredScript returns what the user has to be told if a first release would lack the code that it starts.
func (p *Plan) needsIgnoredScript() (needs []string) {
	if p.nodesMayMakeProgram() || !isFirstDeploy(p.List) {
		return nil
	}
	if err := p.Packed.CheckIgnoredScript(p.command()); err != nil {
		return []string{string(terminal.Visible(err.Error() + ": " + errs.Hint(err)))}
	}
	return nil
}

func (p *Plan) nodesMayMakeProgram() bool {
	newest := newestRelease(p.List)
	return hasCommand(p.Options.Install, newest.HasInstall) || hasCommand(p.Options.Build, newest.HasBuild)
}

// command returns the command that the new release is going to run.
func (p *Plan) command() []string {
	if command := wordsOf(p.Options.Command); len(command) > 0 {
		return command
	}
	return p.runningCommand
}

// hasCommand reports whether a new release gets a command: the one that is given, or else the one that is remembered.
func hasCommand(given *string, remembered bool) bool {
	if given != nil {
		return *given != ""
	}
	return remembered
}

// isFirstDeploy reports whether no release has served yet. So a deploy after a failed first one is a first one again.
func isFirstDeploy(list *api.ReleaseList) bool {
	return list.Current == 0 && !slices.ContainsFunc(list.Releases, hasServed)
}

// decideBuild sets the build command if the user wants it. It returns what a script has to be told before it may go on.
func (p *Plan) decideBuild(ctx context.Context) (needs []string) {
	build := p.Packed.Build(p.command(), releases.PackageManager(p.Packed.Set))
	newest := newestRelease(p.List)
	if p.Options.Build != nil {
		if note := p.Packed.BuildNote(build, *p.Options.Build); note != "" {
			p.Warnf("%s\n", terminal.Visible(note))
		}
		return nil
	}
	if len(build.Steps) == 0 || newest.HasBuild {
		return nil
	}
	what := string(terminal.Visible(strings.Join(build.Reasons, ", and ")))
	command := build.Command()
	cure := fmt.Sprintf("--build '%s' runs it on the nodes, and --build '' deploys without it",
		terminal.Visible(command))
	if len(build.Lacks) > 0 {
		cure = fmt.Sprintf("without it the release has no %s; %s", terminal.Visible(strings.Join(build.Lacks, ", ")),
			cure)
	}
	// An install command may build too.
	lacksOutput := len(build.Lacks) > 0 && !hasCommand(p.Options.Install, newest.HasInstall)
	if !isFirstDeploy(p.List) {
		if lacksOutput {
			p.Warnf("%s: %s\n", what, cure)
		}
		return nil
	}
	switch yes, answered := p.Ask(ctx, what+".\nRun it on the nodes, for this release and later ones?"); {
	case yes:
		p.Options.Build = &command
	case !answered && lacksOutput:
		return []string{what + ": " + cure}
	case !answered:
		p.Warnf("%s: %s\n", what, cure)
	}
	return nil
}

// decideSecrets chooses the files to send as secrets. It returns what a script has to be told before it may go on.
func (p *Plan) decideSecrets(ctx context.Context) (needs []string) {
	files := p.Packed.Secrets()
	if p.sendsSecrets != nil {
		if *p.sendsSecrets {
			p.Secrets = files
		}
		if *p.sendsSecrets && len(files) == 0 {
			p.Warnf("--secrets has found no file that the cluster lacks; `botnode files put FILE` sends any file\n")
		} else if *p.sendsSecrets && !isFirstDeploy(p.List) {
			p.Warnf("--secrets replaces no file that the cluster has; `botnode files put FILE` does\n")
		}
		return nil
	}
	if len(files) == 0 || !isFirstDeploy(p.List) {
		return nil
	}
	p.offered = files
	what := fmt.Sprintf("the bot may need %s, which a release leaves out", terminal.Visible(strings.Join(files, ", ")))
	question := what + ".\nSend as secrets, which all nodes and releases share?"
	if p.List.OwnCode {
		question += " A node's own version goes to botnode-aside."
	}
	yes, answered := p.Ask(ctx, question)
	if yes {
		p.Secrets = files
	}
	if answered {
		return nil
	}
	const cure = "--secrets sends such files as replicated files, and --secrets=false deploys without them"
	for _, name := range files {
		if reader := p.Packed.ReaderOf(name); reader != "" && !p.nodesMayHave(name) {
			return []string{fmt.Sprintf("%s; %s reads %s: %s", what, terminal.Visible(reader), terminal.Visible(name),
				cure)}
		}
	}
	p.Warnf("%s: %s\n", what, cure)
	return nil
}

// nodesMayHave reports whether a release may get a file that it lacks from its commands, or from the nodes' own
// folders. One folder is enough for a replicated file, and any other file has to be on each node.
func (p *Plan) nodesMayHave(name string) bool {
	makes := func(command *string) bool { return command != nil && strings.Contains(*command, name) }
	replicated := slices.Contains(p.Packed.Replicated, name)
	fromEachFolder := !p.List.SomeLackCode && !filekind.Is(name, filekind.Source)
	fromFolder := p.List.OwnCode && (replicated || fromEachFolder)
	return fromFolder || makes(p.Options.Install) || makes(p.Options.Build)
}

// Ask asks a question until the user answers yes or no. answered is false if there is no user.
func (p *Plan) Ask(ctx context.Context, question string) (yes, answered bool) {
	for p.Answers != nil {
		p.Printf("%s [y/n] ", question)
		line, err := ReadLine(ctx, p.Answers)
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "y", "yes":
			return true, true
		case "n", "no":
			return false, true
		}
		if err != nil { // /dev/null looks like a terminal
			p.Printf("\n")
			p.Answers = nil
		}
	}
	return false, false
}

// ReadLine reads a line, unless ctx ends first. in can't be used after that.
func ReadLine(ctx context.Context, in *bufio.Reader) (string, error) {
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = in.ReadString('\n')
		done <- err
	}()
	select {
	case err := <-done:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// putSecrets adds files of the bot's folder to the replicated files, unless the cluster has one of them by now.
func (r *rollout) putSecrets(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	set, err := r.packed.Load(names)
	if err != nil {
		return err
	}
	var now api.FileList
	err = r.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		now, err = c.Files().Sums(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if replaced := replacedBy(set, now.Files); len(replaced) > 0 {
		return fmt.Errorf("%w: the cluster now has another version of %s; deploy again", errs.ErrRefused,
			terminal.FewPaths(replaced))
	}
	r.Printf("sending as secrets: %s\n", terminal.Visible(strings.Join(names, ", ")))
	if _, err := putFiles(ctx, r.AnyNode, set, api.FileClient.Put); err != nil {
		return err
	}
	r.packed.Replicated = append(r.packed.Replicated, names...)
	r.packed.Absent = slices.DeleteFunc(r.packed.Absent, func(name string) bool { return slices.Contains(names, name) })
	return nil
}
