package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errs"
	"github.com/botnode/botnode/internal/fileset"
)

// The longest install, build or migration command, and the longest commit name, of a release, in bytes.
const (
	maxShellCommand = 4 << 10
	maxCommit       = 80
)

// releaseRoutes change a worker's code, and log who changed it.
type releaseRoutes struct {
	uploader
	log *zap.Logger
}

func acceptsDeploys(b *fsm.Bot) error {
	if slices.ContainsFunc(b.WorkerNodes(), func(n fsm.WorkerNode) bool { return n.AcceptsDeploys }) {
		return nil
	}
	return errs.WithHint(fmt.Errorf("%w: no node accepts deploys for bot %s", errs.ErrRefused, b.Name),
		"start the nodes with `botnode start ... --accept-deploys -- COMMAND`")
}

func listSums(q *request) error {
	var base fileset.Set
	var current fsm.Release
	out := api.ReleaseSums{Sums: []string{}, Paths: []string{}}
	_, err := q.viewCommitted(func(b *fsm.Bot) error {
		base, _ = b.Base(fsm.ToRelease)
		current, _ = b.Releases.Get(b.Releases.Current)
		for _, n := range b.WorkerNodes() {
			out.StateFiles = append(out.StateFiles, n.StateFiles...)
		}
		out.Replicated = filelist.Paths(b)
		out.Absent = filelist.Absent(b)
		return acceptsDeploys(b)
	})
	if err != nil {
		return err
	}
	for f := range base.All() {
		out.Sums = append(out.Sums, f.Sum().String())
		out.Paths = append(out.Paths, f.Path)
	}
	for f := range current.Set.All() {
		out.CurrentPaths = append(out.CurrentPaths, f.Path)
	}
	return q.json(out)
}

func (r releaseRoutes) deploy(q *request) error {
	info, err := q.releaseInfo()
	if err != nil {
		return err
	}
	wait, err := q.deployWait()
	if err != nil {
		return err
	}
	migrate := strings.TrimSpace(q.URL.Query().Get("migrate"))
	if migrate != "" {
		if err := q.needsRules(fsm.KindBeginMigration, "migrations"); err != nil {
			return err
		}
	}
	var replicated []string
	var current fsm.Release
	number, err := r.store(q, upload{
		cmd:      fsm.WriteFiles{To: fsm.ToRelease, Release: info, Wait: wait, Migrate: migrate},
		maxBytes: fsm.MaxReleaseBytes,
		admit: func(b *fsm.Bot, cmd *fsm.WriteFiles) (uint64, error) {
			var had fsm.Release
			for _, had = range b.Releases.List() {
				if had.ID == cmd.ID {
					return had.Number, nil
				}
			}
			q.rememberCommands(&cmd.Release, &had)
			current, _ = b.Releases.Get(b.Releases.Current)
			replicated = filelist.Paths(b)
			return 0, acceptsDeploys(b)
		},
		complete: func(set fileset.Set) (fileset.Set, error) {
			return withKept(set, current.Set, q.URL.Query()["keep"])
		},
		check: func(set fileset.Set) error { return checkRelease(set, replicated) },
	})
	if err != nil {
		return err
	}
	r.log.Info("release stored", zap.Uint64("release", number), zap.String("by", info.By))
	return q.json(wire.Uploaded{Number: number})
}

func (q *request) deployWait() (fsm.WaitLimit, error) {
	if !q.URL.Query().Has("wait_ms") {
		return q.quietWait(nil)
	}
	ms, err := strconv.ParseInt(q.URL.Query().Get("wait_ms"), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: wait_ms must be a number of milliseconds", errs.ErrBadRequest)
	}
	return q.quietWait(&ms)
}

func (q *request) releaseInfo() (fsm.ReleaseInfo, error) {
	query := q.URL.Query()
	info := fsm.ReleaseInfo{
		Commit: query.Get("commit"), Install: query.Get("install"), Build: query.Get("build"),
		By: q.sender(), At: time.Now().UnixMilli(),
	}
	err := q.onlyParameters("id", "commit", "install", "build", "migrate", "keep", "leave_files", "wait_ms")
	if err != nil {
		return info, err
	}
	limits := map[string]int{
		"commit": maxCommit, "install": maxShellCommand, "build": maxShellCommand, "migrate": maxShellCommand,
	}
	for name, most := range limits {
		if text := query.Get(name); len(text) > most || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
			return info, fmt.Errorf("%w: %s must be text of at most %d bytes", errs.ErrBadRequest, name, most)
		}
	}
	leave, err := q.boolean("leave_files")
	info.LeavesFiles = leave != nil && *leave
	return info, err
}

// rememberCommands copies the install and the build command from the newest release, unless the request gives its own.
func (q *request) rememberCommands(info *fsm.ReleaseInfo, newest *fsm.Release) {
	if !q.URL.Query().Has("install") {
		info.Install = newest.Install
	}
	if !q.URL.Query().Has("build") {
		info.Build = newest.Build
	}
}

// withKept adds the files at some paths of the current release to a new release.
func withKept(set, current fileset.Set, paths []string) (fileset.Set, error) {
	kept := fileset.Changes{}
	for _, path := range paths {
		if kept[path] = current.Get(path); kept[path] == nil {
			err := fmt.Errorf("%w: the current release has no file %q to keep", errs.ErrConflict, path)
			return set, errs.WithHint(err, "another deploy came first; try again")
		}
	}
	return set.With(kept), nil
}

func checkRelease(set fileset.Set, replicated []string) error {
	if err := set.CheckLinks(); err != nil {
		return fmt.Errorf("%w: %w", errs.ErrBadRequest, err)
	}
	for f := range set.All() {
		if fileset.Covers(replicated, f.Path) {
			return fmt.Errorf("%w: the nodes have %q in --files; leave it out of the release", errs.ErrRefused, f.Path)
		}
	}
	return nil
}

func (r releaseRoutes) rollBack(q *request) error {
	var body wire.RollbackRequest
	if err := q.body(&body); err != nil {
		return err
	}
	if body.Release == nil || body.Revision == nil {
		return fmt.Errorf("%w: the body must have a release, and the revision of GET /releases", errs.ErrBadRequest)
	}
	bot, err := q.viewCommitted(func(b *fsm.Bot) error {
		if *body.Release == 0 {
			return nil
		}
		return acceptsDeploys(b)
	})
	if err != nil {
		return err
	}
	ctx, cancel := q.command()
	defer cancel()
	if _, err = q.state.Command(ctx, &fsm.Rollback{Bot: bot, Rev: *body.Revision, Release: *body.Release}); err == nil {
		r.log.Info("rollback requested", zap.Uint64("release", *body.Release), zap.String("by", q.sender()))
	}
	return q.done(err)
}
