package backup

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
)

// HintBackupList follows the name of a backup that wasn't found.
const HintBackupList = "`botnode backup list` shows what there is"

// FilesVersion is an earlier version of a worker's files: saved files, those in a backup, or those of a moment.
type FilesVersion struct {
	Name string
	Flag string // with which `botnode files get` reads the same version
	At   time.Time
	// List describes the files. Its Paths are those for which set is complete, apart from its LeftOut.
	List          api.FileList
	Set           fileset.Set
	LastMigration uint64
}

// OpenFiles reads the files of the backup or the saved files with a name, or of the backup at a path.
func (s *Sources) OpenFiles(ctx context.Context, name string) (*FilesVersion, error) {
	if isSavedName(name) {
		return s.openSavedFiles(ctx, name)
	}
	b, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}
	bot, err := botOfBackup(b.State, s.client.Bot)
	if err != nil {
		return nil, err
	}
	v := &FilesVersion{
		Name: name, Flag: "--backup " + name, At: b.Header.Created, List: filelist.Describe(bot),
		Set: bot.FilesOutsideMigration(), LastMigration: bot.Releases.LastMigration(),
	}
	v.List.LeftOut = bot.Files.LeftOut.OfSet
	v.List.Count = v.Set.Files()
	v.List.SizeBytes = v.Set.Size()
	return v, nil
}

// isSavedName reports whether an argument names saved files. A file with such a name on this computer comes first.
func isSavedName(name string) bool {
	_, err := os.Lstat(name)
	return err != nil && strings.HasPrefix(name, api.SavedPrefix)
}

// isListedName reports whether an argument has the form of a name in `botnode backup list`.
func isListedName(name string) bool { return isSavedName(name) || backupfile.IsName(name) }

func botOfBackup(s *fsm.State, name string) (*fsm.Bot, error) {
	names := s.BotNames()
	if name == "" && len(names) == 1 {
		name = names[0]
	}
	if found := s.Bot(name); found != nil {
		return found, nil
	}
	return nil, terminal.Usagef(
		"--bot must name one of the backup's bots: %s", terminal.OrDash(strings.Join(names, ", ")))
}

func (s *Sources) savedFiles(ctx context.Context) ([]api.SavedFiles, error) {
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	return s.client.Files().Saved(ctx)
}

func (s *Sources) openSavedFiles(ctx context.Context, name string) (*FilesVersion, error) {
	all, err := s.savedFiles(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all, func(saved api.SavedFiles) bool { return saved.Name == name })
	if i < 0 {
		return nil, filelist.NoSavedFiles(name)
	}
	archive, err := s.client.Files().GetSaved(ctx, name)
	if err != nil {
		return nil, err
	}
	set, err := ReadArchive(archive)
	saved := all[i]
	return &FilesVersion{
		Name: name, Flag: "--backup " + name, At: savedAt(saved), Set: set, LastMigration: saved.LastMigration,
		List: api.FileList{Paths: saved.Paths, LeftOut: saved.LeftOut, Count: saved.Count, SizeBytes: saved.SizeBytes},
	}, err
}

// ReadArchive reads the files that a node sends, and closes the archive.
func ReadArchive(archive io.ReadCloser) (fileset.Set, error) {
	defer func() { _ = archive.Close() }()
	set, err := filetar.Read(archive, fileset.Set{}, fileset.MaxBytes)
	if err != nil {
		return set, fmt.Errorf("%w: the download has failed, and nothing was written: %w", errs.ErrUnreachable, err)
	}
	return set, nil
}

func savedAt(saved api.SavedFiles) time.Time {
	if saved.CreatedMS == 0 {
		return time.Now().UTC()
	}
	return time.UnixMilli(saved.CreatedMS).UTC()
}

// listWithSavedFiles is list with a further entry for each version of the saved files.
func (s *Sources) listWithSavedFiles(ctx context.Context) backupListing {
	list := s.list(ctx)
	if list.clusterErr != nil {
		return list
	}
	all, err := s.savedFiles(ctx)
	if err != nil {
		list.Unlisted = append(list.Unlisted, api.UnlistedPlace{Place: "the saved files", Why: err.Error()})
	}
	for _, saved := range slices.Backward(all) {
		list.Backups = append(list.Backups, backupEntry{
			Name: saved.Name, Time: savedAt(saved), SizeBytes: saved.SizeBytes, Occasion: "before_" + saved.Cause,
			Places: []string{"all nodes"}, SavedFiles: &saved,
		})
	}
	slices.SortStableFunc(list.Backups, func(x, y backupEntry) int { return y.Time.Compare(x.Time) })
	return list
}

// savedFilesText says which files were saved, and before what.
func savedFilesText(saved *api.SavedFiles) string {
	if saved.Cause == api.SavedForMigration {
		return fmt.Sprintf("the files before the migration of release %d", saved.Release)
	}
	what := terminal.FewPaths(saved.Paths)
	if len(saved.Paths) == 0 {
		what = saved.FirstPath
		if saved.Count > 1 {
			what += fmt.Sprintf(" and %d more", saved.Count-1)
		}
	}
	return fmt.Sprintf("%s before `files %s`", what, saved.Cause)
}

// JoinDateAndTime makes one argument of a date and a time that were copied from the list without quotes.
func JoinDateAndTime(args []string) []string {
	if len(args) < 2 || !terminal.ClockTime.MatchString(args[1]) {
		return args
	}
	return slices.Concat([]string{args[0] + " " + args[1]}, args[2:])
}

// newestBefore returns the name of the newest version that isn't newer than a time, and has all of some paths.
func (s *Sources) newestBefore(ctx context.Context, at time.Time, paths []string) (string, error) {
	list := s.listWithSavedFiles(ctx)
	warnOfUnlisted(s.Printer, list.Unlisted)
	whole := slices.DeleteFunc(list.Backups, func(e backupEntry) bool {
		return e.SavedFiles != nil && len(fileset.Uncovered(e.SavedFiles.Paths, paths)) > 0
	})
	for _, e := range whole {
		if !e.Time.After(at) {
			return e.Name, nil
		}
	}
	if len(whole) == 0 {
		return "", errs.WithHint(fmt.Errorf("%w: there is no backup", errs.ErrRefused), HintBackupList)
	}
	oldest := whole[len(whole)-1]
	err := fmt.Errorf("%w: no backup is from %s or earlier; the oldest is %s, from %s ago",
		errs.ErrRefused, at.Local().Format(time.DateTime), oldest.Name, terminal.AgeText(oldest.Time))
	return "", errs.WithHint(err, HintBackupList)
}
