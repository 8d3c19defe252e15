package admin

import (
	"fmt"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// A restore of files is a put with the right and the consent that the restore of a whole backup needs, which can bring
// any files too. So one token is enough to read a backup and to put its files back.

// planRestore lists the present files with their checksums.
func planRestore(q *request) error {
	return q.listSums(func(*fsm.Bot) error { return nil })
}

func (r fileRoutes) restore(q *request) error {
	if err := q.onlyParameters("id", "replace"); err != nil {
		return err
	}
	replaces := fileset.Roots(q.URL.Query()["replace"])
	for _, path := range replaces {
		if err := fileset.CheckPath(path); err != nil {
			return fmt.Errorf("%w: replace: %w", errs.ErrBadRequest, err)
		}
	}
	q.awaitWorkerNode()
	return r.storePut(q, replaces, func(*fsm.Bot) error { return nil }, func(b *fsm.Bot, set fileset.Set) error {
		if err := acceptRestore(b, fileset.Roots(replaces, set.Paths())); err != nil {
			return err
		}
		return checkPut(b, set)
	})
}

// acceptRestore returns an error unless each node has --accept-deploys, or has all paths in its --files.
func acceptRestore(b *fsm.Bot, paths []string) error {
	if len(b.WorkerNodes()) == 0 {
		return errNoWorkerNode
	}
	for _, n := range b.WorkerNodes() {
		if unnamed := fileset.Uncovered(n.Paths, paths); !n.AcceptsDeploys && len(unnamed) > 0 {
			err := fmt.Errorf("%w: node %s doesn't accept %q from a backup", errs.ErrRefused, n.Node.ID, unnamed[0])
			return errs.WithHint(err, "start it with --accept-deploys, or with `--files "+unnamed[0]+"`")
		}
	}
	return nil
}
