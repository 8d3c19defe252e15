package process

import (
	"slices"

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
	keeper := files.New(files.Options{
		Cluster: p.node, Bot: o.Settings.Bot, Home: o.Dir, Paths: p.o.Files,
		Logger: o.Logger.With(zap.String("bot", o.Settings.Bot)),
	})
	p.cleanups.Add("files", keeper.Close)
	p.proxyOptions.CommitFiles = keeper.Commit
	o.Settings.Files, o.Settings.HasFiles = p.o.Files.Names(), p.o.Files.HasFiles(o.Dir)
	p.keeperLoops = append(p.keeperLoops, keeper.WarnOfOldRules)
	o.Keepers = append(slices.Clip(o.Keepers), keeper)
	return nil
}
