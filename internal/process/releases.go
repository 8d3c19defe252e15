package process

import (
	"context"
	"slices"
	"sync"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/releases"
	"github.com/botnode/botnode/worker/survey"
)

// openReleases sets up the installer, which installs deployed releases, and the survey, which reports the code and the
// state files in the worker's folder. Both become the first of the worker's keepers, which take part in the start and
// the end of each worker process (see worker.Keeper).
func (p *Process) openReleases(o *worker.Options) {
	if !p.o.Survey && !o.Settings.AcceptsDeploys {
		return
	}
	var installer *releases.Installer // nil without --accept-deploys
	s := survey.New(survey.Options{
		Cluster: p.node, Settings: o.Settings, Home: o.Dir, Logger: o.Logger,
		DataDir: p.o.Node.DataDir, BackupDir: p.o.Node.Backup.Dir, InstalledAt: releases.InstalledAt,
		Served: func() []string {
			if installer == nil {
				return nil
			}
			return installer.Served()
		},
	})
	keepers := []worker.Keeper{s}
	p.keeperLoops = append(p.keeperLoops, s.Run)
	if o.Settings.AcceptsDeploys {
		installer = releases.New(releases.Options{Cluster: p.node, Worker: *o, StateFiles: s.StateFiles})
		keepers = []worker.Keeper{installer, s}
		p.keeperLoops = append(p.keeperLoops, installer.Run)
	}
	o.Keepers = slices.Concat(keepers, o.Keepers)
}

func (p *Process) startKeepers() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, run := range p.keeperLoops {
		running.Go(func() { run(ctx) })
	}
	p.cleanups.Add("keepers", func() error {
		cancel()
		running.Wait()
		return nil
	})
}
