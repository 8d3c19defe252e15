package setup

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/base/shellword"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file tells what a move takes along and leaves behind, and fetches later what it has left.

// maxPaths bounds the paths that are replicated one by one, since a command line of ssh has to name them all.
const maxPaths = 500

// accountForFiles lists the paths of the chosen copy with their sizes.
func (p *planner) accountForFiles() {
	b := p.bot
	paths := fileset.Roots(b.data, b.secretFiles)
	if len(paths) > maxPaths {
		p.refuse("name their folders with --files PATH, or leave some behind with --leave PATH",
			"%s has %d files of data beside code, and at most %d can be replicated one by one",
			b.source, len(paths), maxPaths)
		return
	}
	for _, name := range b.present(paths) {
		p.taken = append(p.taken, p.describeFiles(name, b.filesIn(name)))
	}
	for _, each := range b.left {
		p.left = append(p.left, p.describeFiles(each.name, each.files))
		mayBeData := func(f fileInfo) bool {
			isLeft := fileset.Covers(p.request.Leave, f.name) || fileset.Covers(b.docker.ofOthers, f.name)
			return f.isUnfit && !filekind.Is(f.name, filekind.NotState) && !isLeft
		}
		if i := slices.IndexFunc(each.files, mayBeData); i >= 0 && p.request.From != nil && b.named == nil {
			p.refuse("name a login that may read it, or add --leave "+pathWord(each.files[i].name),
				"%s in %s can't be read", each.files[i].name, b.source)
		}
	}
	if sum := measureOf(b.files); sum.bytes > fileset.MaxBytes || sum.count > fileset.MaxFiles {
		p.refuse("leave some behind with --leave PATH", "the files of %s exceed the limit of %d MiB or %d files",
			b.source, fileset.MaxBytes>>20, fileset.MaxFiles)
	}
	if len(b.overriding) > 0 {
		p.note("this folder has another version of %s. The server's goes live, and no deploy replaces it; "+
			"with --leave PATH, this folder's is deployed as code", strings.Join(b.overriding, ", "))
	}
	if p.request.Files == nil && len(b.data) == 0 {
		p.note("%s has no data; name each path that the bot is going to write with --files PATH", b.source)
	}
}

func (f *facts) describeFiles(name string, files []fileInfo) string {
	sum := measureOf(files)
	if len(files) == 1 && files[0].isFolder {
		return name + ": an empty folder"
	}
	if sum.count > 1 {
		name += " (" + plural.Of(sum.count, "file") + ")"
	}
	if slices.ContainsFunc(files, func(file fileInfo) bool { return file.isUnfit }) {
		name += ", which setup can't take"
	}
	return name + ": " + f.request.SizeAndAge(sum.bytes, sum.changed)
}

// fetchCommand returns the command that fetches a path which was left behind.
func fetchCommand(from string) string {
	return "botnode setup --from " + shellword.Quote(cmp.Or(from, here)) + " --files PATH"
}

// pathsToFetch returns the paths of --files that a cluster with a running bot doesn't replicate yet.
func (f *facts) pathsToFetch() []string {
	if !f.hasServed() {
		return nil
	}
	return fileset.Uncovered(f.paths, fileset.Roots(f.bot.named))
}

// planLaterFiles handles --from and --files in a run that doesn't start the bot with a folder's data.
func (p *planner) planLaterFiles() {
	b := p.bot
	paths := p.pathsToFetch()
	if kept := fileset.Uncovered(paths, b.named); len(kept) > 0 {
		chosen := dataCopy{source: b.source, data: kept, files: b.files}
		p.note("--files: the cluster keeps what it has of %s. To replace that, run: %s",
			strings.Join(kept, ", "), chosen.putCommand(runtime.GOOS))
	}
	missing := fileset.Uncovered(b.present(paths), paths)
	switch {
	case len(paths) == 0:
		p.checkFromWasTaken()
	case p.request.from() == "":
		p.refuse("run `"+fetchCommand(p.known.From)+"`, or `botnode files add PATH` for what the bot has now",
			"nothing says where to take %s from", strings.Join(paths, ", "))
	case b.packed == nil:
		p.refuse("run this command in the bot's folder", "%v", b.err)
	case len(missing) > 0:
		p.refuse("check the path; `botnode files add PATH` replicates what the bot has now",
			"%s has no %s", b.source, strings.Join(missing, ", "))
	case !p.namesCommand && !slices.Equal(p.request.Command, p.fileCommand):
		p.refuse("add --pm2-app "+noApp, "pm2 has another command for %s than the project", b.source)
	default:
		p.add(step{action: fetchFiles}, "from %s: replicate %s, and restart the bot",
			b.source, strings.Join(paths, ", "))
		p.note("if the bot has written files there since its move, its node moves those to botnode-aside")
	}
}

// fetchFiles adds paths to a running bot's files. It replaces no replicated file, even within those paths.
func (r *run) fetchFiles(ctx context.Context, s step) error {
	set, err := r.bot.source.load(ctx, r.found.pathsToFetch())
	if err != nil {
		return err
	}
	now, err := r.client(s.via).Files().Summary(ctx)
	if err != nil {
		return err
	}
	live := fileset.Changes{}
	for f := range set.All() {
		if fileset.Covers(now.Paths, f.Path) {
			live[f.Path] = nil
		}
	}
	if err := putFiles(ctx, r.deployer(s.via), set.With(live), nil); err != nil {
		return fmt.Errorf("%s: %w", r.bot.source, err)
	}
	return r.noteDataIsIn()
}
