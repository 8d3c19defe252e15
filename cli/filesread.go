package cli

import (
	"cmp"
	"context"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// fileCommands manage the replicated files of a bot's worker.
type fileCommands struct{ *caller }

func (a fileCommands) command() *cobra.Command {
	return group("files", "Manage the worker's replicated files", nil,
		a.add(), a.remove(), a.list(), a.get(), a.put(), a.restore(), a.acceptLoss(), a.forgetFiles())
}

// fileSource reads files from a node, or from a backup.
type fileSource struct {
	*caller
	backup, keyFile string
	set             fileset.Set // the files of the backup; set by list
}

func (a fileCommands) fileSourceFlags(c *cobra.Command) *fileSource {
	s := &fileSource{caller: a.caller}
	c.Flags().StringVar(&s.backup, "backup", "", "read the backup with this `NAME`, or in this file, instead of a node")
	c.Flags().StringVar(&s.keyFile, "key-file", "", keyFileUsage)
	return s
}

func (s *fileSource) list(ctx context.Context, c *api.Client, _ []string) (api.FileList, error) {
	switch {
	case s.backup == "" && s.keyFile != "":
		return api.FileList{}, usagef("--key-file needs --backup")
	case s.backup == "":
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		return c.Files().List(ctx)
	}
	v, err := s.backupSources(c, s.keyFile).openFiles(ctx, s.backup)
	if err != nil {
		return api.FileList{}, err
	}
	s.set = v.set
	v.list.Files = filelist.Of(v.set)
	return v.list, nil
}

// get returns the files that name selects. list must have been called before, because list reads the backup.
func (s *fileSource) get(ctx context.Context, c *api.Client, name string) (fileset.Set, error) {
	if s.backup != "" {
		return filelist.Select(s.set, name)
	}
	archive, err := c.Files().Get(ctx, name)
	if err != nil {
		return fileset.Set{}, err
	}
	set, err := readArchive(archive)
	if err != nil {
		return set, err
	}
	return filelist.Select(set, name)
}

func (a fileCommands) list() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the replicated files", Args: exactly()}
	return queryWithin(a.caller, c, 0, a.fileSourceFlags(c).list, func(list api.FileList) {
		size := ">size"
		outdated := ""
		if list.Unreplicated != "" {
			size = ">last replicated size"
			outdated = "OUTDATED, as last replicated: "
		}
		t := newTable(a.style, "path", "kind", size)
		for _, f := range list.Files {
			t.add(cmp.Or(string(f.RawPath), f.Path), f.Kind, bytesText(uint64(f.SizeBytes)))
		}
		if len(list.Files) > 0 {
			a.printf("%s\n", t)
		}
		paths := orDash(strings.Join(list.Paths, ", ")) + leftOutText(list.LeftOut)
		a.printf("%s%s; paths: %s\n", outdated, amountText(list.Count, list.SizeBytes), visible(paths))
		a.warnOfNewer(&list)
	})
}

// leftOutText returns what follows a list of replicated paths.
func leftOutText(leftOut []string) string {
	if len(leftOut) == 0 {
		return ""
	}
	return "; left out: " + strings.Join(leftOut, ", ")
}

func amountText(files int, size int64) string {
	return plural.Of(files, "file") + ", " + bytesText(uint64(size))
}

func (a fileCommands) warnOfNewer(list *api.FileList) {
	if list.Unreplicated != "" {
		a.warnf("node %s has newer files that aren't replicated: %s\n", visible(list.Node), visible(list.Unreplicated))
	}
	if list.PutWaits {
		a.warnf("a put is waiting for the worker to stop, and its files aren't among these\n")
	}
}

func (a fileCommands) get() *cobra.Command {
	c := &cobra.Command{
		Use: "get PATH", Short: "Copy a replicated file or folder to this machine", Args: exactly("PATH"),
		Long: "Copy one consistent version of a file or a folder, readable only by you. " +
			"A SQLite database comes with its -wal or -journal file: keep them together. " +
			"Needs the admin right, or a backup.",
		Example: "  botnode files get data/bot.db\n  botnode files get data --backup monday.backup --out monday",
	}
	from := a.fileSourceFlags(c)
	out := c.Flags().String("out", "",
		"the `FILE` or folder to create, or - for standard output (default: the last part of PATH)")
	force := forceFlag(c)
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		name, err := pack.CleanPath(args[0])
		if err != nil {
			return &usageError{err}
		}
		local := cmp.Or(*out, path.Base(name))
		if *out != "-" {
			err = pack.CheckFree(local, *force)
		} else if *asJSON {
			err = usagef("--json and --out - both need standard output; drop one")
		}
		if err != nil {
			return err
		}
		list, err := from.list(ctx, client, nil)
		if err != nil {
			return err
		}
		a.warnOfNewer(&list)
		set, err := from.get(ctx, client, name)
		if err != nil {
			return err
		}
		if *out == "-" {
			return pack.Print(a.out, set, name)
		}
		if err := pack.Save(set, name, local, *force); err != nil {
			return err
		}
		if *asJSON {
			return a.printJSON(map[string]any{"out": local, "files": filelist.Of(set)})
		}
		a.printf("wrote %s (%s)\n", visible(writtenText(set, name, local)), amountText(set.Files(), set.Size()))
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
