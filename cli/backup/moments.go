package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// BeforeReleaseUsage describes the flag --before-release.
const BeforeReleaseUsage = "take the files as they were just before the release with this `NUMBER` took them over"

// OpenFilesOf is OpenFiles for an argument that may also be a time. paths are those that are wanted.
func (s *Sources) OpenFilesOf(ctx context.Context, arg string, paths []string) (*FilesVersion, error) {
	if _, err := os.Lstat(arg); err == nil || isListedName(arg) {
		return s.OpenFiles(ctx, arg)
	}
	if _, isTime := terminal.ParseTime(arg, time.Now()); !isTime {
		err := terminal.Usagef("%q is no name of a backup, no file, and no time such as 2h or \"2026-03-01 14:30\"",
			arg)
		return nil, errs.WithHint(err, HintBackupList)
	}
	return s.OpenFilesAt(ctx, arg, paths)
}

// OpenFilesAt reads the files of a time. If the history lacks that time, it says so, and takes the newest copy before.
func (s *Sources) OpenFilesAt(ctx context.Context, when string, paths []string) (*FilesVersion, error) {
	typed, isTime := terminal.ParseTime(when, time.Now())
	if !isTime {
		return nil, terminal.Usagef("%q is no time such as 90s, 14:30:05 or \"2026-03-01 14:30\"", when)
	}
	history, err := s.history(ctx)
	at := typed.First
	if typed.Age > 0 && err == nil {
		// This computer's clock may be wrong. The second before is the last that is over, and so is old enough.
		at = time.UnixMilli(history.NowMS).Add(-typed.Age - time.Second)
	}
	var v *FilesVersion
	if err == nil {
		v, err = s.openMoment(ctx, api.FileMoment{Time: at}, paths)
	}
	switch {
	case err == nil:
		v.At = at
		v.Name = "the version of " + at.Local().Format(time.DateTime)
		v.Flag = "--at " + at.Local().Format("2006-01-02T15:04:05")
		return v, nil
	case history.NowMS == 0: // as with a node of an older version, or with none
		s.Warnf("can't read the history of the files: %s\n", terminal.Visible(err.Error()))
	case errors.Is(err, errs.ErrNotFound) && !hasSecond(&history, at):
		s.Warnf("the history has no files from %s; %s\n", at.Local().Format(time.DateTime), spansText(&history))
	default:
		return nil, err
	}
	at, _ = terminal.ParsePastTime(when)
	name, err := s.newestBefore(ctx, at, paths)
	if err != nil {
		return nil, err
	}
	s.Warnf("taking %s, the newest copy before that time\n", terminal.Visible(name))
	return s.OpenFiles(ctx, name)
}

// OpenFilesBefore reads the files as a release took them over.
func (s *Sources) OpenFilesBefore(ctx context.Context, release uint64, paths []string) (*FilesVersion, error) {
	history, err := s.history(ctx)
	if err != nil {
		return nil, err
	}
	if FindFileRelease(&history, release) == nil {
		err := fmt.Errorf("%w: the history has no moment at which release %d took the files over; %s",
			errs.ErrRefused, release, spansText(&history))
		return nil, errs.WithHint(err, "give a time instead; `botnode releases` shows when each was deployed")
	}
	v, err := s.openMoment(ctx, api.FileMoment{BeforeRelease: release}, paths)
	if err != nil {
		return nil, err
	}
	v.Name = fmt.Sprint("the version before release ", release)
	v.Flag = fmt.Sprint("--before-release ", release)
	return v, nil
}

// FindFileRelease returns the last moment at which a release took the files over, or nil.
func FindFileRelease(history *api.FileHistory, number uint64) *api.FileRelease {
	for _, r := range history.Releases {
		if r.Number == number {
			return &r
		}
	}
	return nil
}

func (s *Sources) history(ctx context.Context) (api.FileHistory, error) {
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	return s.client.Files().History(ctx)
}

// openMoment downloads the files of a moment, or only those of paths if that is a single one.
func (s *Sources) openMoment(ctx context.Context, m api.FileMoment, paths []string) (*FilesVersion, error) {
	path := ""
	if len(paths) == 1 {
		path = paths[0]
	}
	archive, about, err := s.client.Files().GetAt(ctx, m, path)
	if err != nil {
		return nil, err
	}
	set, err := ReadArchive(archive)
	return &FilesVersion{
		At: time.UnixMilli(about.AtMS), Set: set, LastMigration: about.LastMigration,
		List: api.FileList{
			Paths: about.Paths, LeftOut: about.LeftOut, Node: about.Node, Unreplicated: about.Unreplicated,
			Count: set.Files(), SizeBytes: set.Size(),
		},
	}, err
}

// hasSecond reports whether the history has the end of a second.
func hasSecond(history *api.FileHistory, at time.Time) bool {
	end := at.Truncate(time.Second).UnixMilli() + 999
	for i, span := range history.Spans {
		isOpen := history.IsCurrent && i == len(history.Spans)-1
		if span.FromMS <= end && (end <= span.UntilMS || isOpen) {
			return true
		}
	}
	return false
}

// spansText says which moments the history has, and which nodes may have more.
func spansText(history *api.FileHistory) terminal.Painted {
	local := func(ms int64) string { return time.UnixMilli(ms).Local().Format(time.DateTime) }
	var spans []string
	for i, span := range history.Spans {
		until := local(span.UntilMS - 999)
		if history.IsCurrent && i == len(history.Spans)-1 {
			until = "now"
		} else if span.UntilMS-999 < span.FromMS/1000*1000 { // it has the end of no second
			continue
		}
		spans = append(spans, "from "+local(span.FromMS)+" to "+until)
	}
	text := "it is empty"
	if len(spans) > 0 {
		text = "it has each second " + strings.Join(spans, ", and ")
	}
	for _, u := range history.Unlisted {
		text += fmt.Sprintf("; %s may have more, but can't be asked: %s", u.Place, u.Why)
	}
	return terminal.Visible(text)
}
