package backup

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

func (a backupCommands) list() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List the backups on the nodes, in S3 and on this computer", Args: terminal.Exactly(),
		Long: "List the backups in each node's --backup-dir, in S3, and in the project's folder on this computer, " +
			"the newest first, and the files that the cluster has saved before a migration, a put or a restore. " +
			"`botnode files restore NAME` puts back the bot's files from any of them. " +
			"A place that can't be asked is named on standard error. Needs the admin right.",
	}
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		list := NewSources(a.Caller, client, "").listWithSavedFiles(ctx)
		if len(list.Backups) == 0 && list.clusterErr != nil {
			warnOfUnlisted(a.Printer, list.Unlisted[1:])
			return list.clusterErr
		}
		warnOfUnlisted(a.Printer, list.Unlisted)
		if *asJSON {
			return a.PrintJSON(list)
		}
		printBackups(a.Printer, list.Backups)
		return nil
	})
}

func printBackups(p *terminal.Printer, list []backupEntry) {
	if len(list) == 0 {
		p.Printf("no backup was found; nodes save them with --backup-dir, and `botnode backup save FILE` saves one\n")
		return
	}
	t := terminal.NewTable(p.Style, "name", "time", ">age", ">size", "occasion", "place")
	for _, b := range list {
		occasion := occasionText(b.Occasion)
		if b.SavedFiles != nil {
			occasion = savedFilesText(b.SavedFiles)
		}
		if b.StaleFiles {
			occasion += ", WITH OUTDATED FILES"
		}
		t.Add(b.Name, b.Time.Local().Format(time.DateTime), terminal.AgeText(b.Time),
			terminal.BytesText(uint64(b.SizeBytes)),
			occasion, strings.Join(b.Places, ", "))
	}
	p.Printf("%s", t)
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
		Use: "get NAME", Short: "Copy a backup of the list to a file", Args: terminal.Exactly("NAME"),
		Long: "Copy a backup that `botnode backup list` shows to a file, and verify its checksums. " +
			"An encrypted backup stays encrypted.",
	}
	out := c.Flags().String("out", "", "the `FILE` to create (default: the backup's file name)")
	force := terminal.ForceFlag(c)
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if !isListedName(args[0]) {
			return errs.WithHint(terminal.Usagef("%q is not the name of a backup", args[0]),
				"`botnode backup list` shows the backups")
		}
		f, err := NewSources(a.Caller, client, "").fetchFile(ctx, args[0])
		if err != nil {
			return err
		}
		defer f.close()
		path := cmp.Or(*out, filepath.Base(f.FileName()))
		err = terminal.WriteFile(path, *force, func(to *os.File) error {
			from, err := f.rewound()
			if err == nil {
				_, err = io.Copy(to, from)
			}
			return err
		})
		if err != nil {
			return err
		}
		remote.WarnOfStaleFiles(a.Printer, f.Header)
		noteDownload(ctx, a.Caller, client, f.Header)
		a.Printf("%s: %s, index %d\n", terminal.Visible(path), terminal.BytesText(uint64(f.size)), f.Index)
		return nil
	})
}
