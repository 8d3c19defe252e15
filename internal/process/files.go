package process

import (
	"cmp"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
)

// openFiles sets up the replication of the worker's files. A node without --files needs that too, because the cluster
// may name paths at any time. openFiles adds the keeper of those files as the last of the worker's keepers, which take
// part in the start and the end of each worker process (see worker.Keeper).
func (p *Process) openFiles(o *worker.Options) error {
	if len(p.o.Files) > 0 {
		unlock, err := files.LockHome(o.Dir)
		if err != nil {
			return err
		}
		p.cleanups.Add("lock of the working directory", unlock)
	}
	keeper := files.New(files.Options{
		Cluster: p.node, Bot: o.Settings.Bot, Home: o.Dir, Paths: p.o.Files, Private: p.o.PrivatePaths,
		Logger: o.Logger.With(zap.String("bot", o.Settings.Bot)),
	})
	p.files = keeper
	p.cleanups.Add("files", keeper.Close)
	p.proxyOptions.CommitFiles = keeper.Commit
	limits := files.Limits(cmp.Or(o.Dir, worker.WorkingDir()), p.o.PrivatePaths...)
	o.Settings.NoFiles = limits.Unable
	o.Settings.PrivatePaths = limits.Private
	o.Settings.Files = p.o.Files.Names()
	o.Settings.HasFiles = p.o.Files.HasFiles(o.Dir)
	if len(p.o.Files) > 0 {
		p.keeperLoops = append(p.keeperLoops, keeper.WarnOfOldRules)
	}
	o.Keepers = append(slices.Clip(o.Keepers), keeper)
	return nil
}
