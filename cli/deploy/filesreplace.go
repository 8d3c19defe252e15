package deploy

import (
	"cmp"
	"context"
	"os"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// editInPlace warns of the way by `files get`, an edit and `files put`, while the bot runs.
const editInPlace = "a put drops what the bot has written since the get; to lose nothing, change the file with " +
	"`botnode exec -- COMMAND`, or run `botnode stop` before the get"

// confirmPut returns the cluster's current files, and the paths among them that `files put` would replace. If any would
// be replaced, it first asks the user for confirmation, unless yes is set.
func (a fileCommands) confirmPut(
	ctx context.Context, n *remote.AnyNode, put fileset.Set, local string, yes bool,
) (list api.FileList, replaced []string, err error) {
	err = n.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		list, err = c.Files().Sums(ctx)
		return err
	})
	if replaced = replacedBy(put, list.Files); err != nil || yes || len(replaced) == 0 {
		return list, replaced, err
	}
	// As a warning, the reason is also seen without a terminal.
	a.Warnf("the cluster has another version of %s\n", terminal.Visible(terminal.FewPaths(replaced)))
	a.Warnf("the cluster's: %s, in use; yours: %s%s\n",
		terminal.BytesText(sizeOfFiles(list.Files, replaced)), terminal.BytesText(uint64(put.Size())),
		changedText(local))
	if list.Worker.Where != "" {
		a.Warnf("%s\n", editInPlace)
	}
	asker := *a.Caller
	asker.Printer = n.Printer // keeps the prompt out of --json
	return list, replaced, asker.Confirm("This replaces it, with all that the bot has written there.", "replace")
}

func sizeOfFiles(files []api.File, sortedPaths []string) (size uint64) {
	for _, f := range files {
		if _, found := slices.BinarySearch(sortedPaths, cmp.Or(string(f.RawPath), f.Path)); found {
			size += uint64(f.SizeBytes)
		}
	}
	return size
}

// changedText says when a local file was last changed. A folder's own time says nothing about its files.
func changedText(local string) string {
	info, err := os.Stat(local)
	if err != nil || info.IsDir() {
		return ""
	}
	return ", changed " + terminal.AgeText(info.ModTime()) + " ago"
}

// savedByLastPut returns the name under which the cluster has saved what its last put has replaced, or "".
func savedByLastPut(list *api.FileList) string {
	for _, saved := range list.Saved {
		if saved.Put == list.LastPut {
			return saved.Name
		}
	}
	return ""
}

// replacedBy returns the paths of the files that a put changes or deletes. Putting an SQLite database deletes the
// journal files of the database that it replaces.
func replacedBy(put fileset.Set, files []api.File) (paths []string) {
	sums := map[string]string{}
	for f := range put.All() {
		for _, journal := range fileset.Journals(f.Path) {
			sums[journal] = ""
		}
		sums[f.Path] = f.Sum().String()
	}
	for _, f := range files {
		path := cmp.Or(string(f.RawPath), f.Path)
		if sum, touched := sums[path]; touched && sum != f.Sum {
			paths = append(paths, path)
		}
	}
	return paths
}
