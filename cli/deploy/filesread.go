package deploy

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/cli/backup"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// fileCommands manage the replicated files of a bot's worker.
type fileCommands struct{ *remote.Caller }

func (a fileCommands) command() *cobra.Command {
	return terminal.Group("files", "Manage the worker's replicated files", nil,
		a.add(), a.remove(), a.list(), a.get(), a.put(), a.restore(), a.acceptLoss(), a.forgetFiles())
}

// fileSource reads the present files from a node, or an earlier version of them.
type fileSource struct {
	*remote.Caller
	flags               *pflag.FlagSet
	backup, at, keyFile string
	beforeRelease       uint64
	wanted              []string             // the paths that get will be asked for, or none for all
	earlier             *backup.FilesVersion // set by list; nil for the present files
}

func (a fileCommands) fileSourceFlags(c *cobra.Command) *fileSource {
	s := &fileSource{Caller: a.Caller, flags: c.Flags()}
	c.Flags().StringVar(&s.backup, "backup", "", "read the backup with this `NAME`, or in this file, instead of a node")
	c.Flags().StringVar(&s.at, "at", "", "take the files as they were at this `TIME`, such as 90s or 14:30:05")
	c.Flags().Uint64Var(&s.beforeRelease, beforeReleaseFlag, 0, backup.BeforeReleaseUsage)
	c.Flags().StringVar(&s.keyFile, "key-file", "", backup.KeyFileUsage)
	return s
}

func (s *fileSource) list(ctx context.Context, c *api.Client, _ []string) (list api.FileList, err error) {
	isUnused := func(flag string) bool { return !s.flags.Changed(flag) }
	switch used := slices.DeleteFunc([]string{"backup", "at", beforeReleaseFlag}, isUnused); {
	case len(used) > 1:
		return list, terminal.Usagef("--%s and --%s each name a version of the files; drop one", used[0], used[1])
	case s.backup != "":
		s.earlier, err = backup.NewSources(s.Caller, c, s.keyFile).OpenFiles(ctx, s.backup)
	case s.flags.Changed("at"):
		s.earlier, err = backup.NewSources(s.Caller, c, s.keyFile).OpenFilesAt(ctx, s.at, s.wanted)
	case s.keyFile != "":
		return list, terminal.Usagef("--key-file needs --backup")
	case s.flags.Changed(beforeReleaseFlag):
		s.earlier, err = backup.NewSources(s.Caller, c, "").OpenFilesBefore(ctx, s.beforeRelease, s.wanted)
	default:
		ctx, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		defer cancel()
		return c.Files().List(ctx)
	}
	if err != nil {
		return list, err
	}
	s.earlier.List.Files = filelist.Of(s.earlier.Set)
	return s.earlier.List, nil
}

// get returns the files that name selects. list must have been called before, because list reads an earlier version.
func (s *fileSource) get(ctx context.Context, c *api.Client, name string) (fileset.Set, error) {
	if s.earlier != nil {
		return filelist.Select(s.earlier.Set, name)
	}
	archive, err := c.Files().Get(ctx, name)
	if err != nil {
		return fileset.Set{}, err
	}
	set, err := backup.ReadArchive(archive)
	if err != nil {
		return set, err
	}
	return filelist.Select(set, name)
}

func (a fileCommands) list() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the replicated files", Args: terminal.Exactly()}
	return remote.QueryWithin(a.Caller, c, 0, a.fileSourceFlags(c).list, func(list api.FileList) {
		size := ">size"
		outdated := ""
		if list.Unreplicated != "" {
			size = ">last replicated size"
			outdated = "OUTDATED, as last replicated: "
		}
		t := terminal.NewTable(a.Style, "path", "kind", size)
		for _, f := range list.Files {
			t.Add(cmp.Or(string(f.RawPath), f.Path), f.Kind, terminal.BytesText(uint64(f.SizeBytes)))
		}
		if len(list.Files) > 0 {
			a.Printf("%s\n", t)
		}
		paths := terminal.OrDash(strings.Join(list.Paths, ", ")) + inspect.LeftOutText(list.LeftOut)
		a.Printf("%s%s; paths: %s\n", outdated, terminal.AmountText(list.Count, list.SizeBytes),
			terminal.Visible(paths))
		backup.WarnOfNewer(a.Caller, &list)
	})
}

func (a fileCommands) get() *cobra.Command {
	c := &cobra.Command{
		Use: "get PATH", Short: "Copy a replicated file or folder to this machine", Args: terminal.Exactly("PATH"),
		Long: "Copy one consistent version of a file or a folder, readable only by you. " +
			"A SQLite database comes with its -wal or -journal file: keep them together. " +
			"Needs the admin right, or a backup.",
		Example: "  botnode files get data/bot.db\n  botnode files get data/bot.db --at 14:30:05 --out old.db\n" +
			"  botnode files get data --backup monday.backup --out monday",
	}
	from := a.fileSourceFlags(c)
	out := c.Flags().String("out", "",
		"the `FILE` or folder to create, or - for standard output (default: the last part of PATH)")
	force := terminal.ForceFlag(c)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		name, err := pack.CleanPath(args[0])
		if err != nil {
			return &terminal.UsageError{Err: err}
		}
		local := cmp.Or(*out, path.Base(name))
		if *out != "-" {
			err = pack.CheckFree(local, *force)
		} else if *asJSON {
			err = terminal.Usagef("--json and --out - both need standard output; drop one")
		}
		if err != nil {
			return err
		}
		from.wanted = []string{name}
		list, err := from.list(ctx, client, nil)
		if err != nil {
			return err
		}
		backup.WarnOfNewer(a.Caller, &list)
		set, err := from.get(ctx, client, name)
		if err != nil {
			return err
		}
		if *out == "-" {
			return pack.Print(a.Out, set, name)
		}
		if err := pack.Save(set, name, local, *force); err != nil {
			return err
		}
		if *asJSON {
			return a.PrintJSON(map[string]any{"out": local, "files": filelist.Of(set)})
		}
		a.Printf("wrote %s (%s)\n", terminal.Visible(writtenText(set, name, local)),
			terminal.AmountText(set.Files(), set.Size()))
		return nil
	})
}

func writtenText(set fileset.Set, name, local string) string {
	written := []string{local}
	for _, suffix := range fileset.Journals("") {
		if set.Get(name+suffix) != nil {
			written = append(written, local+suffix)
		}
	}
	return strings.Join(written, " and ")
}
