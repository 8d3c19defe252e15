package admin

import (
	"errors"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// fileRoutes read and change a worker's replicated files, and log who did so.
type fileRoutes struct {
	uploader
	history FileHistory
	log     *zap.Logger
}

func listFiles(q *request) error {
	list, err := q.boolean("list")
	if err != nil {
		return err
	}
	var out api.FileList
	var set fileset.Set
	_, err = q.viewRecent(func(b *fsm.Bot) error {
		out = filelist.Describe(b)
		set = b.Files.Set
		out.Worker = serving(b)
		return nil
	})
	if err != nil {
		return err
	}
	if list == nil || *list {
		out.Files = filelist.Of(set)
	}
	return q.json(out)
}

// listFileSums lists the files with their checksums. A short secret can be guessed from its checksum, so the route
// needs the deploy right, whose holder could run code that reads the files anyway.
func listFileSums(q *request) error {
	q.awaitWorkerNode()
	return q.listSums(acceptPuts)
}

// listSums answers with the files and their checksums, unless admit returns an error.
func (q *request) listSums(admit func(*fsm.Bot) error) error {
	var out api.FileList
	var set fileset.Set
	_, err := q.viewCommitted(func(b *fsm.Bot) error {
		out = filelist.Describe(b)
		set = b.Files.Set
		out.Worker = serving(b)
		return admit(b)
	})
	if err != nil {
		return err
	}
	out.Files = filelist.Of(set)
	for i, f := range slices.Collect(set.All()) {
		out.Files[i].Sum = f.Sum().String()
	}
	return q.json(out)
}

func (r fileRoutes) get(q *request) error {
	var files fsm.Files
	_, err := q.viewRecent(func(b *fsm.Bot) error {
		files = b.Files
		return nil
	})
	if err != nil {
		return err
	}
	path := q.URL.Query().Get("path")
	saved := q.URL.Query().Get("saved")
	set, err := selectFiles(&files, saved, path)
	if err != nil {
		return err
	}
	r.log.Info("worker's files read by an operator",
		zap.String("path", path), zap.String("saved", saved), zap.String("by", q.sender()))
	return q.sendArchive(set)
}

// sendArchive answers with files.
func (q *request) sendArchive(set fileset.Set) error {
	q.w.Header().Set("Content-Type", "application/gzip")
	q.w.Header().Set("Cache-Control", "no-store")
	q.headerSent = true
	return filetar.Write(snapshotWriter{q}, set, nil)
}

// selectFiles returns a path of the present files, or of the saved files with a name. Saved files need no path.
func selectFiles(files *fsm.Files, savedName, path string) (fileset.Set, error) {
	if savedName == "" {
		return filelist.Select(files.Set, path)
	}
	saved, err := filelist.FindSaved(files, savedName)
	if err != nil || path == "" {
		return saved.Set, err
	}
	return filelist.Select(saved.Set, path)
}

func (r fileRoutes) put(q *request) error {
	if err := q.onlyParameters("id"); err != nil {
		return err
	}
	q.awaitWorkerNode()
	return r.storePut(q, nil, acceptPuts, checkPut)
}

// storePut commits the request's archive as a put that replaces some paths as a whole. admit may refuse the put before
// the archive is read, and check afterwards.
func (r fileRoutes) storePut(
	q *request, replaces []string, admit func(*fsm.Bot) error, check func(*fsm.Bot, fileset.Set) error,
) error {
	number, err := r.store(q, upload{
		cmd: fsm.WriteFiles{To: fsm.ToPut, Paths: replaces}, maxBytes: fileset.MaxBytes,
		admit: func(b *fsm.Bot, _ *fsm.WriteFiles) (uint64, error) { return 0, admit(b) },
		check: func(set fileset.Set) error {
			_, err := q.viewFiles(func(b *fsm.Bot) error { return check(b, set) })
			return err
		},
	})
	if err != nil {
		return err
	}
	r.log.Info("worker's files put by an operator", zap.Uint64("put", number), zap.String("by", q.sender()))
	return q.json(wire.Uploaded{Number: number})
}

// acceptPuts returns an error unless every node that may write the files to its disk has --accept-deploys. A put needs
// the same consent as a deploy, because a file may be code.
func acceptPuts(b *fsm.Bot) error {
	nodes := b.WorkerNodes()
	if len(nodes) == 0 {
		return errNoWorkerNode
	}
	for _, n := range nodes {
		if !n.AcceptsDeploys {
			return errs.WithHint(fmt.Errorf("%w: node %s lacks --accept-deploys", errs.ErrRefused, n.Node.ID),
				"add that flag on every node with the bot's command, or change the file on the node that runs the bot")
		}
	}
	return nil
}

// checkPut refuses a put with a file that any of the nodes wouldn't write to its disk: a link, or a file at a path that
// the node can't replicate.
func checkPut(b *fsm.Bot, set fileset.Set) error {
	for f := range set.All() {
		if f.Kind == fileset.Link {
			return fmt.Errorf("%w: %q is a link; put the file itself", errs.ErrBadRequest, f.Path)
		}
	}
	return checkNewPaths(b, fileset.Roots(set.Paths()))
}

// reset serves accept-loss and forget.
func (r fileRoutes) reset(forget bool) func(*request) error {
	return func(q *request) error {
		var body wire.ResetFilesRequest
		if err := q.body(&body); err != nil {
			return err
		}
		if body.Revision == nil {
			return fmt.Errorf("%w: the body must have the revision of GET /files", errs.ErrBadRequest)
		}
		bot, err := q.viewCommitted(func(*fsm.Bot) error { return nil })
		if err != nil {
			return err
		}
		ctx, cancel := q.command()
		defer cancel()
		_, err = q.state.Command(ctx, &fsm.ResetFiles{Bot: bot, Rev: *body.Revision, Forget: forget})
		switch {
		case err == nil:
			r.log.Info("worker's files reset by an operator", zap.Bool("forget", forget), zap.String("by", q.sender()))
		case forget && errors.Is(err, errs.ErrRefused):
			return errs.WithHint(err, "`botnode files remove PATH` ends the replication of a path while the bot runs")
		}
		return q.done(err)
	}
}
