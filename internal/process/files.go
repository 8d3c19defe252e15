package process

import (
	"context"
	"slices"
	"sync"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
)

// openFiles puts the keeper of --files last among the worker's keepers.
func (p *Process) openFiles(o *worker.Options) error {
	if len(p.o.Files) == 0 {
		return nil
	}
	unlock, err := files.LockHome(o.Dir)
	if err != nil {
		return err
	}
	p.cleanups.Add("lock of the working directory", unlock)
	p.files = files.New(files.Options{
		Cluster: p.node, Bot: o.Settings.Bot, Home: o.Dir, Paths: p.o.Files,
		Logger: o.Logger.With(zap.String("bot", o.Settings.Bot)),
	})
	p.cleanups.Add("files", p.files.Close)
	p.proxyOptions.CommitFiles = p.files.Commit
	o.Settings.Files, o.Settings.HasFiles = p.o.Files.Names(), p.o.Files.HasFiles(o.Dir)
	o.Keepers = append(slices.Clip(o.Keepers), p.files)
	return nil
}

func (p *Process) startFiles() {
	if p.files == nil {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { p.files.WarnOfOldRules(ctx) })
	p.cleanups.Add("check of the rules", func() error {
		cancel()
		running.Wait()
		return nil
	})
}
