package process

import (
	"context"
	"slices"
	"sync"

	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/botfiles"
	"github.com/botnode/botnode/worker/releases"
	"github.com/botnode/botnode/worker/survey"
)

// openReleases sets up the survey, which reports the code and the state files in the worker's folder. With
// --accept-deploys it also sets up the installer of deployed releases, and the keeper that moves the bot's files into
// them. They become the first of the worker's keepers, which take part in the start and the end of each worker process
// (see worker.Keeper).
func (p *Process) openReleases(o *worker.Options) {
	if !o.Settings.AcceptsDeploys {
		// An earlier process of this node may have had the flag, and may have left the bot's files in a release.
		store := releases.New(releases.Options{Cluster: p.node, Worker: *o}).Dir()
		botfiles.New(botfiles.Options{Home: o.Dir, Store: store, Logger: o.Logger}).Recover()
	}
	if !p.o.Survey && !o.Settings.AcceptsDeploys {
		return
	}
	settings := o.Settings
	var mover *botfiles.Keeper // nil without --accept-deploys
	s := survey.New(survey.Options{
		Cluster: p.node, Settings: o.Settings, Home: o.Dir, Logger: o.Logger,
		DataDir: p.o.Node.DataDir, BackupDir: p.o.Node.Backup.Dir,
		Replicated: func() []string { return worker.ReplicatedPaths(p.node, &settings) },
		Written: func() []string {
			if mover == nil {
				return nil
			}
			return mover.Written()
		},
	})
	keepers := []worker.Keeper{s}
	p.keeperLoops = append(p.keeperLoops, s.Run)
	if o.Settings.AcceptsDeploys {
		installer := releases.New(releases.Options{
			Cluster: p.node, Worker: *o,
			Conflicts: func(dir string, current, next fileset.Set) []string {
				return mover.Conflicts(dir, current, next)
			},
		})
		mover = botfiles.New(botfiles.Options{
			Cluster: p.node, Settings: o.Settings, Home: o.Dir, Store: installer.Dir(), Logger: o.Logger,
			Own:    append([]string{p.o.Node.DataDir, p.o.Node.Backup.Dir}, p.o.PrivatePaths...),
			Served: installer.Served, SeenWriting: s.SeenWriting, AwaitReplication: p.files.AwaitEnd,
		})
		mover.Recover()
		p.installer = installer
		keepers = []worker.Keeper{installer, s, mover}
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
