package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a backupCommands) list() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List the backups on the nodes, in S3 and on this computer", Args: exactly(),
		Long: "List the backups in each node's --backup-dir, in S3, and in the project's folder on this computer, " +
			"the newest first, and the files that the cluster has saved before a migration, a put or a restore. " +
			"`botnode files restore NAME` puts back the bot's files from any of them. " +
			"A place that can't be asked is named on standard error. Needs the admin right.",
	}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		list := a.backupSources(client, "").listWithSavedFiles(ctx)
		if len(list.Backups) == 0 && list.clusterErr != nil {
			a.warnOfUnlisted(list.Unlisted[1:])
			return list.clusterErr
		}
		a.warnOfUnlisted(list.Unlisted)
		if *asJSON {
			return a.printJSON(list)
		}
		a.printBackups(list.Backups)
		return nil
	})
}

func (p *printer) printBackups(list []backupEntry) {
	if len(list) == 0 {
		p.printf("no backup was found; nodes save them with --backup-dir, and `botnode backup save FILE` saves one\n")
		return
	}
	t := newTable(p.style, "name", "time", ">age", ">size", "occasion", "place")
	for _, b := range list {
		occasion := occasionText(b.Occasion)
		if b.SavedFiles != nil {
			occasion = savedFilesText(b.SavedFiles)
		}
		if b.StaleFiles {
			occasion += ", WITH OUTDATED FILES"
		}
		t.add(b.Name, b.Time.Local().Format(time.DateTime), ageText(b.Time), bytesText(uint64(b.SizeBytes)),
			occasion, strings.Join(b.Places, ", "))
	}
	p.printf("%s", t)
}

// ageText says how long ago a time was. A time that is ahead, by another machine's clock, counts as now.
func ageText(at time.Time) string {
	age := max(time.Since(at), 0)
	if age < time.Minute {
		return fmt.Sprintf("%d s", int(age.Seconds()))
	}
	return durationText(age)
}

// occasionTexts has the occasions whose names in the API aren't plain enough.
var occasionTexts = map[string]string{
	"":                        "-",
	api.OccasionManual:        "by hand",
	api.OccasionDeploy:        "after a deploy",
	api.OccasionRollback:      "after a rollback",
	api.OccasionVariables:     "after a change of variables",
	api.OccasionSettings:      "after a change of settings",
	api.OccasionFiles:         "after a change of files",
	api.OccasionBeforeRestore: "before a restore",
	api.OccasionRestore:       "after a restore",
}

func occasionText(occasion string) string { return cmp.Or(occasionTexts[occasion], occasion) }

func (a backupCommands) get() *cobra.Command {
	c := &cobra.Command{
		Use: "get NAME", Short: "Copy a backup of the list to a file", Args: exactly("NAME"),
		Long: "Copy a backup that `botnode backup list` shows to a file, and verify its checksums. " +
			"An encrypted backup stays encrypted.",
	}
	out := c.Flags().String("out", "", "the `FILE` to create (default: the backup's file name)")
	force := forceFlag(c)
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if !isListedName(args[0]) {
			return errs.WithHint(usagef("%q is not the name of a backup", args[0]),
				"`botnode backup list` shows the backups")
		}
		f, err := a.backupSources(client, "").fetchFile(ctx, args[0])
		if err != nil {
			return err
		}
		defer f.close()
		path := cmp.Or(*out, filepath.Base(f.FileName()))
		err = writeFile(path, *force, func(to *os.File) error {
			from, err := f.rewound()
			if err == nil {
				_, err = io.Copy(to, from)
			}
			return err
		})
		if err != nil {
			return err
		}
		a.warnOfStaleFiles(f.Header)
		a.noteDownload(ctx, client, f.Header)
		a.printf("%s: %s, index %d\n", visible(path), bytesText(uint64(f.size)), f.Index)
		return nil
	})
}
