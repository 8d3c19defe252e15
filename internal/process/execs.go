package process

import (
	"context"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/execs"
)

// openRouter lets the admin API and the other nodes reach the commands of `botnode exec`, wherever they run.
func (p *Process) openRouter() error {
	p.router = &execs.Router{Self: p.node.Self().ID, Call: p.node.CallExecs}
	return nil
}

// openRunner has a node with --accept-deploys run such commands, and the migrations of deploys.
func (p *Process) openRunner(o *worker.Options) {
	if !o.Settings.AcceptsDeploys {
		return
	}
	runner := execs.New(execs.Options{
		Cluster: p.node, Bot: o.Settings.Bot, Run: p.supervisor.Exec, CommitFiles: p.folder.Commit, Logger: o.Logger,
		KeepOutput: p.node.OutputRecorder(),
		NewKey:     func(ctx context.Context, bot string) (string, func()) { return p.proxy.NewExecKey(ctx, bot) },
	})
	p.router.Runner = runner
	p.workerLoops = append(p.workerLoops, runner.Run)
	p.closeRunner = p.cleanups.Add("execs", runner.Close)
}

// drainRunner ends the commands that run here, so that the bot's files can move to another node.
func (p *Process) drainRunner() {
	ctx, cancel := context.WithTimeout(p.hurrying, remoteTimeout)
	defer cancel()
	p.router.Runner.Leave(ctx)
}
