package process

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/node/status"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/survey"
)

// commandCheckEvery is how often a node looks whether it could start its worker. A look reads only a few files' heads.
const commandCheckEvery = 3 * time.Second

// openCommandCheck has the node say in its report that it has a worker's command, and whether it could start it.
func (p *Process) openCommandCheck(o *worker.Options) {
	p.node.ReportCommand(o.Settings.Bot, status.CommandCheck{})
	if o.System != nil {
		return // no real program is started
	}
	p.workerLoops = append(p.workerLoops, func(ctx context.Context) {
		var runtimes runtimeReader
		for ctx.Err() == nil {
			p.node.ReportCommand(o.Settings.Bot, p.checkCommand(ctx, o, &runtimes))
			_ = pause.For(ctx, commandCheckEvery) // the loop ends with ctx
		}
	})
}

// checkCommand checks the worker's command in the folder where its next copy would start. It finds no fault while the
// node has no such folder, since the replicated state knows why: a release is yet to be deployed or installed.
func (p *Process) checkCommand(ctx context.Context, o *worker.Options, runtimes *runtimeReader) status.CommandCheck {
	var check status.CommandCheck
	var release fsm.Release
	var isAlone bool
	at := worker.Place{Dir: o.Dir}
	p.node.View(func(s *fsm.State) {
		if b := s.Bot(o.Settings.Bot); b != nil {
			at.Release = b.Releases.Current
			at.Variables = b.Env.Pairs()
			release, _ = b.Releases.Get(at.Release)
			isAlone = len(b.WorkerNodes()) < 2
		}
	})
	hasFolder := !o.Settings.NeedsRelease
	if at.Release != 0 {
		hasFolder = p.folder.Locate(&at)
	}
	if !hasFolder {
		return check
	}
	if err := o.CheckRuntime(&at); err != nil {
		check.NoRuntime = err.Error()
	}
	check.NoCode = at.Release == 0 && !survey.HasProgram(o.Dir, o.Command)
	if !isAlone { // the versions serve only to compare nodes
		check.Runtimes = runtimes.versions(ctx, o, &at, &release)
	}
	return check
}
