package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// workerNodeWait is how long a request waits for a node that may be starting.
const workerNodeWait = 3 * time.Second

var errNoWorkerNode = errs.WithHint(fmt.Errorf("%w: no node has the bot's command", errs.ErrRefused),
	"only a node can replicate the bot's files: start it with `botnode start ... -- COMMAND`")

// awaitWorkerNode waits a moment if no node has the bot's command. A node that has just started serves requests before
// it has told the cluster of its command.
func (q *request) awaitWorkerNode() {
	ctx, cancel := context.WithTimeout(q.Context(), workerNodeWait)
	defer cancel()
	_ = pause.Until(ctx, func() bool { // the request's own checks say what is missing
		isKnown := false
		_, err := q.viewFiles(func(b *fsm.Bot) error {
			isKnown = len(b.WorkerNodes()) > 0
			return nil
		})
		return isKnown || err != nil
	})
}

// changePaths serves add and remove. change sets the command's new lists, given the paths in the request.
func (r fileRoutes) changePaths(change func(*fsm.Bot, *fsm.ChangePaths, []string) error) func(*request) error {
	return func(q *request) error {
		paths, err := q.bodyPaths()
		if err != nil {
			return err
		}
		q.awaitWorkerNode()
		var cmd fsm.ChangePaths
		cmd.Bot, err = q.viewCommitted(func(b *fsm.Bot) error {
			cmd.Old = b.Files.Wanted
			cmd.OldLeftOut = b.Files.LeftOut.Wanted
			return change(b, &cmd, paths)
		})
		if err != nil {
			return err
		}
		if err := q.fitToRules(&cmd); err != nil {
			return err
		}
		ctx, cancel := q.command()
		defer cancel()
		if _, err = q.state.Command(ctx, &cmd); err == nil {
			r.log.Info("worker's replicated paths changed by an operator",
				zap.Strings("from", cmd.Old), zap.Strings("to", cmd.New), zap.Strings("left_out", cmd.NewLeftOut),
				zap.String("by", q.sender()))
		}
		return q.done(err)
	}
}

// fitToRules takes the fields out of a command that a node of the version before couldn't read.
func (q *request) fitToRules(cmd *fsm.ChangePaths) error {
	isAllowed := false
	q.state.View(func(s *fsm.State) { isAllowed = s.Allows(new(fsm.ChangeFoundPaths)) })
	if isAllowed {
		return nil
	}
	for _, path := range cmd.Declined {
		if !fileset.Overlaps(cmd.Old, path) {
			return errs.WithHint(fmt.Errorf("%w: the replicated path %q", errs.ErrNotFound, path),
				"a path that isn't replicated can be left out once the upgrade of all nodes is final")
		}
	}
	cmd.Named = nil
	cmd.Declined = nil
	return nil
}

func (q *request) bodyPaths() ([]string, error) {
	var body wire.PathsRequest
	if err := q.body(&body); err != nil {
		return nil, err
	}
	if len(body.Paths) == 0 {
		return nil, fmt.Errorf("%w: the body must have paths", errs.ErrBadRequest)
	}
	for _, path := range body.Paths {
		if err := fileset.CheckPath(strings.TrimPrefix(path, "/")); err != nil { // remove takes a file outside
			return nil, fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
	}
	return body.Paths, nil
}

// addPaths takes a left-out path back only if it is named itself, so that adding a folder again changes nothing.
func addPaths(b *fsm.Bot, cmd *fsm.ChangePaths, paths []string) error {
	if i := slices.IndexFunc(paths, fileset.HasWildcard); i >= 0 {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, fileset.PatternError("botnode files add", paths[i]))
	}
	for _, path := range paths {
		if err := fileset.CheckPath(path); err != nil {
			return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
		}
	}
	for _, leftOut := range cmd.OldLeftOut {
		if slices.Contains(paths, leftOut) {
			continue
		}
		if len(fileset.Uncovered([]string{leftOut}, paths)) < len(paths) {
			return errs.WithHint(fmt.Errorf("%w: all of %q is left out", errs.ErrRefused, leftOut),
				"add that path as a whole, and then remove those parts of it that shouldn't be replicated")
		}
		cmd.NewLeftOut = append(cmd.NewLeftOut, leftOut)
	}
	cmd.New = fileset.Roots(cmd.Old, paths)
	cmd.Named = paths
	return checkNewPaths(b, paths)
}

// removePaths leaves out those of the paths that are inside a folder which stays replicated. It also takes the state
// files, which aren't replicated yet.
func removePaths(b *fsm.Bot, cmd *fsm.ChangePaths, paths []string) error {
	known := slices.Concat(cmd.Old, b.Files.Unnamed.Local, b.Files.Unnamed.Declined, b.Files.Unnamed.Ties.Outside)
	for _, n := range b.WorkerNodes() {
		known = append(known, n.WrittenFiles()...)
	}
	for _, path := range paths {
		if !fileset.Overlaps(known, path) {
			return errs.WithHint(fmt.Errorf("%w: the replicated path %q", errs.ErrNotFound, path),
				"`botnode files list` shows the paths in its last line")
		}
	}
	cmd.New = fileset.Uncovered(paths, cmd.Old)
	cmd.Declined = fileset.Uncovered(cmd.New, paths)
	for _, path := range fileset.Roots(cmd.OldLeftOut, paths) {
		isJournal := slices.ContainsFunc(fileset.Journals(""), func(end string) bool {
			return strings.HasSuffix(path, end)
		})
		switch {
		case !fileset.Covers(cmd.New, path):
		case isJournal:
			return errs.WithHint(fmt.Errorf("%w: %q is a part of its database", errs.ErrRefused, path),
				"to empty a WAL, have the bot or `botnode exec` run `PRAGMA wal_checkpoint(TRUNCATE)`")
		case fileset.HasWildcard(path):
			return fmt.Errorf("%w: %q is a pattern: name each file, or keep them in a folder of their own",
				errs.ErrBadRequest, path)
		default:
			cmd.NewLeftOut = append(cmd.NewLeftOut, path)
		}
	}
	if len(cmd.NewLeftOut) > fsm.MaxPaths {
		return fmt.Errorf("%w: at most %d paths can be left out; name a folder in place of its files",
			errs.ErrRefused, fsm.MaxPaths)
	}
	return nil
}

// checkNewPaths refuses paths if their replication would take something away from the cluster: a machine that can run
// the worker, or the worker's standby.
func checkNewPaths(b *fsm.Bot, paths []string) error {
	f := &b.Files
	next := fileset.Roots(f.Wanted, paths)
	switch {
	case len(fileset.Uncovered(f.Unnamed.Found, next)) > fsm.MaxPaths && len(next) > len(f.Wanted):
		return fmt.Errorf("%w: at most %d paths can be replicated; name a folder in place of its files",
			errs.ErrRefused, fsm.MaxPaths)
	case len(fileset.Uncovered(f.InForce, paths)) == 0:
		return nil
	case len(b.WorkerNodes()) == 0:
		return errNoWorkerNode
	}
	refuse := func(where, why string) error {
		return fmt.Errorf("%w: %s can't be replicated on %s: %s",
			errs.ErrRefused, strings.Join(paths, ", "), where, why)
	}
	for _, n := range b.WorkerNodes() {
		if n.DiskIsFull && len(n.WrittenFiles()) > 0 { // the restart would end the process that still has the data
			return errs.WithHint(refuse(n.Node.ID, "its disk is full, and may have cut the bot's files off"),
				"make room, let the bot save its data again, and repeat this command")
		}
		if why := n.CannotReplicate(next); why != "" && n.CannotReplicate(f.InForce) == "" {
			return errs.WithHint(refuse(n.Node.ID, why), "name other paths, or remove that cause and restart that node")
		}
	}
	if len(f.InForce) > 0 {
		return nil
	}
	worker, _ := b.WholeWorker()
	for _, cp := range worker.Copies {
		if why := b.CannotReplicate(&cp, next); why != "" {
			return errs.WithHint(refuse(cp.Where, why), "stop it, and run the bot with `botnode start ... -- COMMAND`")
		}
		if cp.WantsStandby {
			return errs.WithHint(refuse(cp.Where, "it has a standby, but only one machine at a time has the files"),
				"run `botnode config set standby=false`, and then `botnode restart`")
		}
	}
	return nil
}
