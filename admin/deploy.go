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
	"github.com/botnode/botnode/admin/deployphase"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// The longest command of a release, be it the bot's or one for a shell, and the longest commit name, in bytes.
const (
	maxShellCommand = 4 << 10
	maxCommit       = 80
)

// releaseRoutes change a worker's code, and log who changed it.
type releaseRoutes struct {
	uploader
	log        *zap.Logger
	ownCommand func(bot string) []string // see ServerOptions.WorkerCommand
}

func acceptsDeploys(b *fsm.Bot) error {
	if slices.ContainsFunc(b.WorkerNodes(), func(n fsm.WorkerNode) bool { return n.AcceptsDeploys }) {
		return nil
	}
	return errs.WithHint(fmt.Errorf("%w: no node accepts deploys for bot %s", errs.ErrRefused, b.Name),
		"start the nodes with `botnode start ... --accept-deploys -- COMMAND`")
}

func (r releaseRoutes) listSums(q *request) error {
	var base fileset.Set
	var current fsm.Release
	out := api.ReleaseSums{Sums: []string{}, Paths: []string{}}
	bot, err := q.viewCommitted(func(b *fsm.Bot) error {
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
	if file := current.Set.Get(project.FileName); file != nil {
		out.Project = project.IDIn(file.Reader())
	}
	out.Command = current.Command
	if len(out.Command) == 0 && r.ownCommand != nil {
		out.Command = r.ownCommand(bot)
	}
	q.state.View(func(s *fsm.State) { out.Rules = s.Rules })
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
	reinstalls, err := q.reinstalls()
	if err != nil {
		return err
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
			if err := q.checkMigration(&had); err != nil {
				return 0, err
			}
			current, _ = b.Releases.Get(b.Releases.Current)
			q.inherit(&cmd.Release, &had, &current)
			if reinstalls {
				cmd.Release.Reinstall = cmd.ID
			}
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

// checkMigration refuses a deploy that says nothing about a migration, if the newest release's hasn't succeeded. The
// API is documented to accept such a deploy after a failed migration, so only the command line refuses that.
func (q *request) checkMigration(newest *fsm.Release) error {
	if q.URL.Query().Has("migrate") || newest.State == fsm.ReleaseMigrationFailed {
		return nil
	}
	return deployphase.CheckWithoutMigration(describeRelease(newest, false))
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
	err := q.onlyParameters("id", "commit", "install", "build", "migrate", "keep", "leave_files", "wait_ms",
		"command", "reinstall")
	if err != nil {
		return info, err
	}
	if info.Command, err = q.workerCommand(); err != nil {
		return info, err
	}
	limits := map[string]int{
		"commit": maxCommit, "install": maxShellCommand, "build": maxShellCommand, "migrate": maxShellCommand,
	}
	for name, most := range limits {
		if err := checkReleaseText(name, query.Get(name), most); err != nil {
			return info, err
		}
	}
	leave, err := q.boolean("leave_files")
	info.LeavesFiles = leave != nil && *leave
	return info, err
}

func checkReleaseText(name, text string, most int) error {
	if len(text) > most || !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return fmt.Errorf("%w: %s must be text of at most %d bytes", errs.ErrBadRequest, name, most)
	}
	return nil
}

// workerCommand returns the bot's command that a deploy gives, or nil. An error doesn't quote it.
func (q *request) workerCommand() ([]string, error) {
	words := q.URL.Query()["command"]
	line := strings.Join(words, " ")
	if line == "" {
		return nil, nil
	}
	if words[0] == "" {
		return nil, fmt.Errorf("%w: the command must begin with a program", errs.ErrBadRequest)
	}
	if err := checkReleaseText("command", line, maxShellCommand); err != nil {
		return nil, err
	}
	return words, nil
}

// reinstalls reports whether a deploy asks for a new install of the dependencies.
func (q *request) reinstalls() (bool, error) {
	asks, err := q.boolean("reinstall")
	return err == nil && asks != nil && *asks, err
}

// inherit fills in what the request leaves out. The install and the build command are those of the newest release, so
// that they needn't be repeated after a failure. The bot's command and its dependencies are those of the current
// release, so that a deploy doesn't bring back what was rolled back.
func (q *request) inherit(info *fsm.ReleaseInfo, newest, current *fsm.Release) {
	info.Reinstall = current.Reinstall
	if !q.URL.Query().Has("command") {
		info.Command = current.Command
	}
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
