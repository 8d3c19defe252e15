package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/setup"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/node/backup"
)

// This file tells the user what a restore is about to change.

// compare shows the bots' present files beside the backup's, and the releases that the backup brings back.
func (r *restoration) compare(ctx context.Context) error {
	b, err := r.from.read(backup.Preview) // the node verifies the rest
	if errors.Is(err, backupfile.ErrSealed) && r.keyFile != "" {
		return err
	}
	saved := fsm.NewState()
	absent := "?"
	if err == nil {
		saved = b.State
		absent = "no such bot"
	} else { // the node decides: it may have more memory than this computer, a newer version, or the key
		r.Warnf("can't show what the backup contains: %s\n", terminal.Visible(err.Error()))
	}
	names := saved.BotNames()
	for _, bot := range r.status.Bots {
		names = append(names, bot.Name)
	}
	slices.Sort(names)
	t := terminal.NewTable(r.Style, "bot", "state", ">age", "files", "release")
	var texts, warnings []string
	for _, name := range slices.Compact(names) {
		files, releases := r.present(ctx, name)
		t.Add(name, "now", "-", files, releaseCell(FindRelease(&releases, releases.Current)))
		bot := saved.Bot(name)
		if bot == nil {
			t.Add(name, "backup", terminal.AgeText(r.from.Created), absent, "-")
			continue
		}
		release, _ := setup.RestoredRelease(&bot.Releases)
		t.Add(name, "backup", terminal.AgeText(r.from.Created),
			terminal.AmountText(bot.Files.Set.Files(), bot.Files.Set.Size()),
			releaseCell(api.Release{Number: release.Number, Commit: release.Commit}))
		if text, isUnwanted := setup.RestoredReleaseText(&bot.Releases, &releases); isUnwanted {
			warnings = append(warnings, text+"; `botnode files restore` puts back only the bot's files")
		} else if text != "" {
			texts = append(texts, text)
		}
		if bot.Files.Unreplicated != "" {
			warnings = append(warnings, "the files of bot "+name+" weren't replicated, so the backup lacks writes")
		}
	}
	r.Printf("%s", t)
	for _, text := range texts {
		r.Printf("%s\n", terminal.Visible(text))
	}
	for _, text := range warnings {
		r.Warnf("%s\n", terminal.Visible(r.WithProgramName(text)))
	}
	return nil
}

// present describes a bot's files, and returns its releases. A restore has to work even if they can't be read.
func (r *restoration) present(ctx context.Context, bot string) (files string, releases api.ReleaseList) {
	ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
	defer cancel()
	client := *r.client
	client.Bot = bot
	list, err := client.Files().List(ctx)
	switch {
	case errors.Is(err, errs.ErrUnknownBot):
		return "no such bot", releases
	case err != nil:
		return "?", releases
	}
	WarnOfNewer(r.Caller, &list)
	releases, _ = client.Releases().List(ctx)
	return terminal.AmountText(list.Count, list.SizeBytes), releases
}

func releaseCell(r api.Release) string {
	if r.Number == 0 {
		return "-"
	}
	return strings.TrimPrefix(ReleaseTitle(r), "release ")
}

// WarnOfErasures says so if the restore of data from a time brings back what `botnode forget` has erased since.
func WarnOfErasures(p *terminal.Printer, st *api.Status, savedAt time.Time) {
	const cure = "the restore may bring erased data back, so repeat those erasures afterwards"
	switch last := st.LastErasure; {
	case last == nil:
	case last.AtMS == 0:
		p.Warnf("`botnode forget` has been used, at a time that the cluster hasn't recorded; if it was since %s, %s\n",
			savedAt.Local().Format(time.DateTime), cure)
	case last.AtMS >= savedAt.UnixMilli():
		p.Warnf("`botnode forget` has been used since this copy was saved, last at %s: %s\n",
			time.UnixMilli(last.AtMS).Local().Format(time.DateTime), cure)
	}
}

// WarnOfNewer says if the bot has newer files than those that are replicated.
func WarnOfNewer(a *remote.Caller, list *api.FileList) {
	if list.Unreplicated != "" {
		a.Warnf("node %s has newer files that aren't replicated: %s\n", terminal.Visible(list.Node),
			terminal.Visible(list.Unreplicated))
	}
	if list.PutWaits {
		a.Warnf("a put is waiting for the worker to stop, and its files aren't among these\n")
	}
}

// FindRelease returns the release with this number. If the list doesn't have it, only the result's Number is set.
func FindRelease(list *api.ReleaseList, number uint64) api.Release {
	if i := slices.IndexFunc(list.Releases, func(r api.Release) bool { return r.Number == number }); i >= 0 {
		return list.Releases[i]
	}
	return api.Release{Number: number}
}

// ReleaseTitle names a release for a user.
func ReleaseTitle(r api.Release) string {
	if r.Number == 0 {
		return "the code in the nodes' own folders"
	}
	return api.WorkerRelease{Number: r.Number, Commit: r.Commit}.String()
}
