package backup

import (
	"context"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/replica"
)

// noteFiles records the workers' files of a backup, so that any node writes them at its restore. After a failure, that
// restore may need a node that accepts deploys.
func (k *Keeper) noteFiles(all []fsm.OwnFiles) {
	allowed := false
	k.o.State.View(func(s *fsm.State) { allowed = s.Allows(new(fsm.NoteFiles)) })
	if !allowed || len(all) == 0 || k.o.State.Freshness().Stale { // a backup must not wait for the end of an outage
		return
	}
	for _, files := range all {
		note := files.Note()
		ctx, cancel := context.WithTimeout(context.Background(), replica.Timeout)
		if _, err := k.o.State.Command(ctx, note); err != nil {
			k.o.Log.Debug("can't record the files of a backup", zap.String("bot", files.Bot), zap.Error(err))
		}
		cancel()
	}
}

// checkFiles refuses a restored state if nodes have a bot's command, and none of them would write its files.
func (k *Keeper) checkFiles(next *fsm.State) (err error) {
	k.o.State.View(func(now *fsm.State) {
		for _, name := range next.BotNames() {
			if b := now.Bot(name); b != nil && err == nil {
				err = checkFilesOf(next.Bot(name), b.WorkerNodes())
			}
		}
	})
	return err
}

func checkFilesOf(restored *fsm.Bot, nodes []fsm.WorkerNode) error {
	wouldWrite := func(n fsm.WorkerNode) bool { return restored.Files.RefusedPath(&n) == "" }
	if len(nodes) == 0 || slices.ContainsFunc(nodes, wouldWrite) {
		return nil
	}
	err := fmt.Errorf("%w: nothing was changed, because bot %s couldn't start: this cluster has no record of the "+
		"backup's files, such as those in %q, so they may be code, and no node accepts deploys",
		errs.ErrRefused, restored.Name, restored.Files.RefusedPath(&nodes[0]))
	return errs.WithHint(err, "if you trust the backup, restart one node with --accept-deploys, "+
		"or with --files for each of the backup's paths, and restore again")
}
