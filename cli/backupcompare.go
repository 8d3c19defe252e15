package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/setup"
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
		r.warnf("can't show what the backup contains: %s\n", visible(err.Error()))
	}
	names := saved.BotNames()
	for _, bot := range r.status.Bots {
		names = append(names, bot.Name)
	}
	slices.Sort(names)
	t := newTable(r.style, "bot", "state", ">age", "files", "release")
	var texts, warnings []string
	for _, name := range slices.Compact(names) {
		files, releases := r.present(ctx, name)
		t.add(name, "now", "-", files, releaseCell(findRelease(&releases, releases.Current)))
		bot := saved.Bot(name)
		if bot == nil {
			t.add(name, "backup", ageText(r.from.Created), absent, "-")
			continue
		}
		release, _ := setup.RestoredRelease(&bot.Releases)
		t.add(name, "backup", ageText(r.from.Created), amountText(bot.Files.Set.Files(), bot.Files.Set.Size()),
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
	r.printf("%s", t)
	for _, text := range texts {
		r.printf("%s\n", visible(text))
	}
	for _, text := range warnings {
		r.warnf("%s\n", visible(r.withProgramName(text)))
	}
	return nil
}

// present describes a bot's files, and returns its releases. A restore has to work even if they can't be read.
func (r *restoration) present(ctx context.Context, bot string) (files string, releases api.ReleaseList) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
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
	fileCommands{r.caller}.warnOfNewer(&list)
	releases, _ = client.Releases().List(ctx)
	return amountText(list.Count, list.SizeBytes), releases
}

func releaseCell(r api.Release) string {
	if r.Number == 0 {
		return "-"
	}
	return strings.TrimPrefix(releaseTitle(r), "release ")
}

// warnOfErasures says so if the restore of data from a time brings back what `botnode forget` has erased since.
func (p *printer) warnOfErasures(st *api.Status, savedAt time.Time) {
	const cure = "the restore may bring erased data back, so repeat those erasures afterwards"
	switch last := st.LastErasure; {
	case last == nil:
	case last.AtMS == 0:
		p.warnf("`botnode forget` has been used, at a time that the cluster hasn't recorded; if it was since %s, %s\n",
			savedAt.Local().Format(time.DateTime), cure)
	case last.AtMS >= savedAt.UnixMilli():
		p.warnf("`botnode forget` has been used since this copy was saved, last at %s: %s\n",
			time.UnixMilli(last.AtMS).Local().Format(time.DateTime), cure)
	}
}
