package deploy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// shownChanges is how many changed files a restore lists.
const shownChanges = 20

const beforeReleaseFlag = "before-release"

func (a fileCommands) restore() *cobra.Command {
	c := &cobra.Command{
		Use: "restore NAME|TIME [PATH]", Short: "Put back the replicated files, or one of them, as they were earlier",
		Args: func(c *cobra.Command, args []string) error {
			n := len(backup.JoinDateAndTime(args))
			if c.Flags().Changed(beforeReleaseFlag) {
				if n > 1 {
					return terminal.Usagef("--before-release takes the place of NAME or TIME, so give at most one PATH")
				}
				return nil
			}
			if n == 0 || n > 2 {
				return errs.WithHint(terminal.Usagef("expected a backup's NAME or a TIME, and at most one PATH"),
					backup.HintBackupList)
			}
			return nil
		},
		Long: "Put back the replicated files as they were earlier, and change nothing else. " +
			"A TIME, such as 90s or \"2026-03-01 14:30:05\", means the files of that second, or the newest copy " +
			"before it if the history lacks it. NAME is from `botnode backup list`, or is a backup's file. " +
			"--before-release takes the place of both. " +
			"Files that the bot has made since are removed. PATH limits the restore to one file or folder.\n\n" +
			"The command shows what would change, and asks. The worker then stops, the cluster saves the files " +
			"as they are, and the worker starts again. The command prints how to undo it. " +
			"Exits with 5 if the worker doesn't get ready. Needs the admin right.",
		Example: "  botnode files restore 90s\n  botnode files restore --before-release 8\n" +
			"  botnode files restore saved-3 data/bot.db",
	}
	yes := c.Flags().Bool("yes", false, "skip the confirmation prompt")
	dryRun := c.Flags().Bool("dry-run", false, "only show what would change")
	keyFile := c.Flags().String("key-file", "", backup.KeyFileUsage)
	release := c.Flags().Uint64(beforeReleaseFlag, 0, backup.BeforeReleaseUsage)
	return following(a.Caller, c, func(ctx context.Context, n *remote.AnyNode, args []string) (any, error) {
		asker := *a.Caller
		asker.Printer = n.Printer // keeps the plan and the prompt out of --json
		r := &filesRestore{Caller: &asker, node: n}
		args = backup.JoinDateAndTime(args)
		sources := backup.NewSources(r.Caller, &n.Client, *keyFile)
		open := func(wanted []string) (*backup.FilesVersion, error) {
			return sources.OpenFilesBefore(ctx, *release, wanted)
		}
		if !c.Flags().Changed(beforeReleaseFlag) {
			name := args[0]
			args = args[1:]
			open = func(wanted []string) (*backup.FilesVersion, error) { return sources.OpenFilesOf(ctx, name, wanted) }
		}
		if err := r.plan(ctx, args, open); err != nil {
			return nil, err
		}
		if len(r.changes) == 0 {
			r.Printf("the files are as in %s already; nothing was changed\n", terminal.Visible(r.from.Name))
			return r.result(), nil
		}
		r.show(ctx)
		if *dryRun {
			return r.result(), nil
		}
		if !*yes {
			if err := r.Confirm("The bot stops for this. Its present files are saved first.", "restore"); err != nil {
				return nil, err
			}
		}
		err := r.run(ctx)
		return r.result(), err
	})
}

// filesRestore is one run of `botnode files restore`.
type filesRestore struct {
	*remote.Caller
	node    *remote.AnyNode
	now     api.FileList // the cluster's files, with their sums
	from    *backup.FilesVersion
	paths   []string    // whose files are replaced as a whole; none for the files from before a put
	put     fileset.Set // what is sent
	links   []string    // the symbolic links of from that the cluster lacks, and that no put can carry
	changes []fileChange
	// toldMigration is the newest release whose migration the user has been warned of.
	toldMigration uint64
	undo          string // the name of the saved files that undo the restore
}

// fileChange is a file that a restore adds, replaces or removes. A size is nil where there is no such file.
type fileChange struct {
	Path     string `json:"path"`
	Now      *int64 `json:"size_bytes_now"`
	Restored *int64 `json:"size_bytes_restored"`
}

func (r *filesRestore) result() any {
	return map[string]any{
		"from": r.from.Name, "time": r.from.At, "changes": append([]fileChange{}, r.changes...), "undo": r.undo,
		"worker": r.now.Worker,
	}
}

// plan reads the present files and the earlier ones, and finds the changes. args has the PATH, if there is one.
func (r *filesRestore) plan(
	ctx context.Context, args []string, open func(wanted []string) (*backup.FilesVersion, error),
) error {
	err := r.node.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		r.now, err = c.Files().PlanRestore(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if r.now.Unreplicated != "" {
		err := fmt.Errorf("%w: the present files can't be saved, because they aren't replicated now: %s",
			errs.ErrRefused, r.now.Unreplicated)
		return errs.WithHint(err, "`botnode exec --stop -- COMMAND` can remove the cause on node "+r.now.Node)
	}
	wanted := r.now.Paths
	if len(args) == 1 {
		path, err := pack.CleanPath(args[0])
		if err != nil {
			return &terminal.UsageError{Err: err}
		}
		if filekind.Is(path, filekind.Journal) {
			return errs.WithHint(terminal.Usagef("%s is a journal, which fits only its own version of the database",
				path),
				"name the database, whose journals are restored with it")
		}
		if fileset.Covers(r.now.LeftOut, path) {
			return errs.WithHint(fmt.Errorf("%w: %s is left out of the replicated files", errs.ErrRefused, path),
				"`botnode files get PATH --backup NAME` copies an earlier version to this computer")
		}
		wanted = []string{path}
	}
	if r.from, err = open(wanted); err != nil {
		return err
	}
	r.choose(wanted)
	if r.put.Len() == 0 {
		err := fmt.Errorf("%w: %s has no file of %s", errs.ErrRefused, r.from.Name,
			terminal.OrDash(terminal.FewPaths(wanted)))
		return errs.WithHint(err, "`botnode files list "+r.from.Flag+"` shows its files")
	}
	r.compare()
	return cmp.Or(r.checkReplicated(), r.checkLeftOutThen())
}

// checkLeftOutThen refuses to remove a file that the earlier version lacks only because it was left out.
func (r *filesRestore) checkLeftOutThen() error {
	for _, path := range r.from.List.LeftOut {
		isRemoved := func(c fileChange) bool { return c.Restored == nil && fileset.Covers([]string{path}, c.Path) }
		if slices.ContainsFunc(r.changes, isRemoved) {
			err := fmt.Errorf("%w: %s was left out of %s, so the restore would remove it",
				errs.ErrRefused, path, r.from.Name)
			return errs.WithHint(err, "name a PATH beside it; or run `botnode files remove "+path+
				"`, which keeps it on the bot's machine, and add it again after the restore")
		}
	}
	return nil
}

// checkReplicated refuses to replace files of which only a node's disk has the present version.
func (r *filesRestore) checkReplicated() error {
	for _, c := range r.changes {
		// In a new path, the cluster has only the files that were put.
		isOnlyOnDisk := c.Now == nil && fileset.Covers(r.now.NewPaths, c.Path)
		if isOnlyOnDisk || !fileset.Covers(r.now.Paths, c.Path) {
			err := fmt.Errorf("%w: %s isn't replicated now, so its present version can't be saved",
				errs.ErrRefused, c.Path)
			return errs.WithHint(err, "first run `botnode files add "+c.Path+"`")
		}
	}
	return nil
}

// choose takes the files in the wanted paths from the earlier version. A path that wasn't replicated at that time is
// left as it is.
func (r *filesRestore) choose(wanted []string) {
	complete := slices.DeleteFunc(slices.Clone(r.from.List.Paths), func(path string) bool {
		return slices.Contains(r.from.List.NewPaths, path)
	})
	var both []string
	for _, path := range slices.Concat(wanted, complete) {
		if fileset.Covers(wanted, path) && fileset.Covers(complete, path) {
			both = append(both, path)
		}
	}
	r.paths = fileset.Roots(both)
	files := fileset.Changes{}
	for f := range r.from.Set.All() {
		switch {
		case !fileset.Covers(wanted, f.Path):
		case f.Kind == fileset.Link:
			r.links = append(r.links, f.Path)
		default:
			files[f.Path] = f
		}
	}
	r.put = fsm.WithoutLeftOut(fileset.Set{}.With(files), r.now.LeftOut)
}

// compare lists the files that the restore changes.
func (r *filesRestore) compare() {
	present := map[string]api.File{}
	outline := fileset.Changes{} // the present files without their contents
	for _, f := range r.now.Files {
		path := cmp.Or(string(f.RawPath), f.Path)
		present[path] = f
		outline[path] = &fileset.File{Path: path, Kind: filelist.KindOf(f)}
	}
	r.links = slices.DeleteFunc(r.links, func(path string) bool {
		return present[path].Sum == r.from.Set.Contents(path).Sum().String()
	})
	_, replaced := fsm.AfterPut(fileset.Set{}.With(outline), r.put, r.paths)
	changes := map[string]fileChange{}
	for f := range replaced.All() {
		if f.Kind != fileset.Folder {
			changes[f.Path] = fileChange{Path: f.Path, Now: new(present[f.Path].SizeBytes)}
		}
	}
	for f := range r.put.All() {
		old, exists := present[f.Path]
		switch {
		case f.Kind == fileset.Folder:
		case exists && old.Sum == f.Sum().String() && filelist.KindOf(old) == f.Kind:
			delete(changes, f.Path)
		default:
			changes[f.Path] = fileChange{Path: f.Path, Now: changes[f.Path].Now, Restored: new(f.Size())}
		}
	}
	for _, path := range slices.Sorted(maps.Keys(changes)) {
		r.changes = append(r.changes, changes[path])
	}
}

// show prints the changes, and warns of what else the user should know before he agrees.
func (r *filesRestore) show(ctx context.Context) {
	name := terminal.Visible(r.from.Name)
	if at := r.from.At.Local().Format(time.DateTime); strings.HasSuffix(r.from.Name, at) {
		r.Printf("%s is from %s ago. These files differ:\n\n", name, terminal.AgeText(r.from.At))
	} else {
		r.Printf("%s is from %s, %s ago. These files differ:\n\n", name, at, terminal.AgeText(r.from.At))
	}
	t := terminal.NewTable(r.Style, "path", ">now", ">restored")
	for _, c := range r.changes[:min(len(r.changes), shownChanges)] {
		t.Add(c.Path, sizeOrNone(c.Now), sizeOrNone(c.Restored))
	}
	r.Printf("%s", t)
	if more := len(r.changes) - shownChanges; more > 0 {
		r.Printf("and %d more, which --dry-run --json lists\n", more)
	}
	r.Printf("to look into one first, run `botnode files get PATH %s --out FILE`\n\n", terminal.Visible(r.from.Flag))
	if why := r.from.List.Unreplicated; why != "" {
		r.Warnf("these files are older than that, because they weren't being replicated: %s\n",
			terminal.Visible(why))
	}
	if len(r.links) > 0 {
		r.Warnf("symbolic links aren't restored: %s\n", terminal.Visible(terminal.FewPaths(r.links)))
	}
	for _, c := range r.changes {
		if filekind.Is(c.Path, filekind.Secret) {
			r.Warnf("%s gets its earlier secrets back; name a PATH to restore only that\n", terminal.Visible(c.Path))
		}
	}
	r.warnOfMigrations(ctx)
	reading, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	if status, err := r.node.Client.Status(reading, false); err != nil {
		r.Warnf("can't tell whether `botnode forget` has been used since: %s\n", terminal.Visible(err.Error()))
	} else {
		backup.WarnOfErasures(r.Printer, &status, r.from.At)
	}
}

func sizeOrNone(size *int64) string {
	if size == nil {
		return "no file"
	}
	return terminal.BytesText(uint64(*size))
}

// warnOfMigrations names the migrations whose work the restore undoes, since their releases' code may need it.
func (r *filesRestore) warnOfMigrations(ctx context.Context) {
	var list api.ReleaseList
	err := r.node.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		list, err = c.Releases().List(ctx)
		return err
	})
	if err != nil {
		r.Warnf("can't tell whether a migration has run since: %s\n", terminal.Visible(err.Error()))
	}
	known := max(r.from.LastMigration, r.toldMigration)
	for _, release := range list.Releases {
		if release.Migration != api.MigrationDone || release.Number <= known {
			continue
		}
		cure := "give --migrate again when you deploy that code"
		if release.Number <= list.Current {
			cure = "the code stays; if it needs the migration, go on with `botnode rollback`, or deploy with --migrate"
		}
		r.Warnf("these files are from before the migration of release %d: %s\n", release.Number, cure)
		r.toldMigration = max(r.toldMigration, release.Number)
	}
}

// run replaces the files, and waits for the worker.
func (r *filesRestore) run(ctx context.Context) error {
	n := r.node
	r.Printf("sending %s\n", terminal.AmountText(r.put.Files(), r.put.Size()))
	restore := func(c api.FileClient, ctx context.Context, archive io.Reader, id uint64) (uint64, error) {
		return c.Restore(ctx, archive, id, r.paths)
	}
	now, err := putFiles(ctx, n, r.put, restore)
	if err != nil {
		return err
	}
	r.Printf("the cluster has the files of %s\n", terminal.Visible(r.from.Name))
	if r.undo = savedByLastPut(&now); r.undo != "" {
		r.Printf("to undo this within 7 days, run `botnode files restore %s`\n", terminal.Visible(r.undo))
	}
	r.warnOfMigrations(ctx) // one may have run since the plan was shown
	if r.now, err = awaitWorkerAfterPut(ctx, n, &r.now, now); err != nil {
		return err
	}
	r.BackUpProject(ctx, &n.Client, n.Printer, api.OccasionRestore)
	return nil
}
