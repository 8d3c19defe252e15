package process

import (
	"context"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// A node looks every commandCheckEvery whether it could start its worker. Once it could, it looks again only after
// commandRecheckAfter, or when the state's part in the check has changed.
const (
	commandCheckEvery   = 3 * time.Second
	commandRecheckAfter = 30 * time.Second
)

// openCommandCheck has the node say in its report that it has a worker's command, and whether it could start it.
func (p *Process) openCommandCheck(o *worker.Options) {
	p.node.ReportCommand(o.Settings.Bot, status.CommandCheck{})
	if o.System != nil {
		return // no real program is started
	}
	p.workerLoops = append(p.workerLoops, func(ctx context.Context) {
		var runtimes runtimeReader
		var checked commandInputs
		var validUntil time.Time
		for ctx.Err() == nil {
			if now := p.commandInputs(o.Settings.Bot); !now.equal(&checked) || time.Now().After(validUntil) {
				check, canStart := p.checkCommand(ctx, o, &now, &runtimes)
				p.node.ReportCommand(o.Settings.Bot, check)
				checked = now
				validUntil = time.Time{}
				if canStart {
					validUntil = time.Now().Add(commandRecheckAfter)
				}
			}
			_ = pause.For(ctx, commandCheckEvery) // the loop ends with ctx
		}
	})
}

// commandInputs are what a check of the worker's command takes from the replicated state.
type commandInputs struct {
	release   fsm.Release // the current one; the zero value if there is none
	variables []string
	isAlone   bool // no other node has the worker's command
}

func (p *Process) commandInputs(bot string) (in commandInputs) {
	p.node.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			in.release, _ = b.Releases.Get(b.Releases.Current)
			in.variables = b.Env.Pairs()
			in.isAlone = len(b.WorkerNodes()) < 2
		}
	})
	return in
}

func (in *commandInputs) equal(other *commandInputs) bool {
	isSameRelease := in.release.ID == other.release.ID
	return isSameRelease && in.isAlone == other.isAlone && slices.Equal(in.variables, other.variables)
}

// checkCommand checks the worker's command in the folder where its next copy would start. It finds no fault while the
// node has no such folder, since the replicated state knows why: a release is yet to be deployed or installed.
func (p *Process) checkCommand(
	ctx context.Context, o *worker.Options, in *commandInputs, runtimes *runtimeReader,
) (check status.CommandCheck, canStart bool) {
	at := worker.Place{Dir: o.Dir, Release: in.release.Number, Variables: in.variables}
	hasFolder := !o.Settings.NeedsRelease
	if at.Release != 0 {
		hasFolder = p.folder.Locate(&at)
	}
	if !hasFolder {
		return check, false
	}
	if err := o.CheckRuntime(&at); err != nil {
		check.NoRuntime = err.Error()
	}
	check.NoCode = at.Release == 0 && !survey.HasProgram(o.Dir, o.Command)
	if !in.isAlone { // the versions serve only to compare nodes
		check.Runtimes = runtimes.versions(ctx, o, &at, &in.release)
	}
	return check, check.NoRuntime == "" && !check.NoCode
}
