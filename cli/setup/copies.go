package setup

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file finds the copies of the bot's data before its first start, shows them, and asks which one goes live.

// here is the value of --from for the bot's folder on this computer.
const here = "."

// dataCopy is the bot's data and secrets in one folder.
type dataCopy struct {
	source source
	data   []string // the paths to replicate; the source may lack some
	// secretFiles are replicated too.
	secretFiles []string
	files       []fileInfo // what the source has of both
	left        []leftPath
	// overriding are the replicated paths that the release has with other contents.
	overriding []string
	// unreadable says why the source couldn't be listed. It may have data all the same.
	unreadable error
	// isSaved says that pm2 or Docker has the bot with this folder, so that the copy has variables too.
	isSaved bool
}

// from returns the value of --from, or "".
func (o *Options) from() string {
	switch {
	case o.From != nil:
		return o.From.String()
	case o.FromHere:
		return here
	}
	return ""
}

// from returns the value of --from that chooses the copy.
func (c *dataCopy) from() string {
	if folder, ok := c.source.(*Folder); ok {
		return folder.String()
	}
	return here
}

// filesIn returns the copy's files that belong to paths, with the journals of databases.
func (c *dataCopy) filesIn(paths ...string) []fileInfo {
	return slices.DeleteFunc(slices.Clone(c.files), func(f fileInfo) bool { return !fileset.Covers(paths, f.name) })
}

// present returns those paths of which the copy has a file.
func (c *dataCopy) present(paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(name string) bool {
		return !slices.ContainsFunc(c.files, func(f fileInfo) bool { return fileset.Covers([]string{name}, f.name) })
	})
}

// findCopies returns this folder's copy, and after it those of --from and of the hosts. It leaves out a folder that has
// nothing, and one whose files have the sizes and times of an earlier one's, to the nanosecond: that is the same folder
// by another name.
func (r *run) findCopies(ctx context.Context, f *facts) []*dataCopy {
	copies := []*dataCopy{&r.bot.dataCopy}
	add := func(c *dataCopy) {
		isSame := func(other *dataCopy) bool {
			addsVariables := c.isSaved && !other.isSaved
			return !addsVariables && slices.EqualFunc(other.files, c.files, fileInfo.equal)
		}
		hasContents := len(c.files) > 0 || c.isSaved
		isNew := hasContents && !slices.ContainsFunc(copies, isSame)
		if c.unreadable != nil || isNew {
			copies = append(copies, c)
		}
	}
	if r.From != nil {
		copies[0] = r.bot.readCopy(ctx, localFolder(r.Dir))
		add(&r.bot.dataCopy)
	}
	for _, m := range f.machinesThat(func(m *machine) bool { return m.err == nil }) {
		var searched []string
		if searched, m.err = r.searchFolders(ctx, m); m.err != nil {
			continue
		}
		for _, dir := range slices.Compact(slices.Sorted(slices.Values(append(m.folders(), searched...)))) {
			// After a first start that has failed, a node's folder has what an earlier run has chosen.
			hasDeployed := m.cluster() != "" && f.cluster != nil && f.cluster.hasReleases
			isOfNode := hasDeployed && dir == m.instance.BotDir()
			// The folder of --from isn't read twice, since a running bot would make it look like another copy.
			if folder := (&Folder{Host: m.host, Dir: dir}); !isOfNode && folder.String() != r.from() {
				add(r.readHostsCopy(ctx, f, m, folder))
			}
		}
	}
	return copies
}

// readHostsCopy reads a folder that a look has found, with the volumes of its container.
func (r *run) readHostsCopy(ctx context.Context, f *facts, m *machine, folder *Folder) *dataCopy {
	docker, err := folder.readProject(ctx, r.choices())
	if err != nil {
		return &dataCopy{source: folder, unreadable: err}
	}
	c := r.bot.readCopy(ctx, folder)
	c.isSaved = docker.app != nil || r.hasSavedBot(f, m, folder.Dir)
	return c
}

// settingsFile matches a line of scripts/search.sh. Its group is the bot's folder.
var settingsFile = regexp.MustCompile(`(?m)^settings (/.*?)/(?:\.env|(?:src/)?config[./][^/\n]*)$`)

// searchFolders returns the folders of a host whose settings have the bot's mark.
func (r *run) searchFolders(ctx context.Context, m *machine) (folders []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	search := ssh.Script{Text: script("rivals", "search"), Root: true, Stdin: strings.NewReader(r.mark())}
	out, err := output(ctx, m.host, search)
	for _, groups := range settingsFile.FindAllStringSubmatch(out, -1) {
		folders = append(folders, groups[1])
	}
	return folders, err
}

// printCopies shows each copy, if there is more than one.
func (r *run) printCopies(copies []*dataCopy) {
	if len(copies) < 2 {
		return
	}
	r.printf("\nthe bot's data is in %d places:\n", len(copies))
	for i, c := range copies {
		r.printf("%3d. %s\n", i+1, c.source)
		if c.unreadable != nil {
			r.printf("       can't be read: %v\n", c.unreadable)
		} else if len(c.present(c.data)) == 0 {
			r.printf("       no data\n")
		}
		paths := c.present(slices.Concat(c.data, c.secretFiles))
		for _, name := range paths[:min(len(paths), maxPaths)] { // the plan refuses a copy with more
			sum := measureOf(c.filesIn(name))
			r.printf("       %s: %s\n", name, r.SizeAndAge(sum.bytes, sum.changed))
		}
		if c.isSaved {
			r.printf("       the variables that the bot has run with\n")
		}
	}
}

func measureOf(files []fileInfo) (m measure) {
	for _, f := range files {
		m.add(f.name, "", true, f.size, f.changed)
	}
	return m
}

// askForCopy asks which copy goes live, if that is all that a plan lacks. It reports whether it has got an answer,
// which then counts as --from does.
func (r *run) askForCopy(ctx context.Context, p *plan) (bool, error) {
	if !p.lacksChoice || p.obstacles() > 1 || r.Choose == nil {
		return false, nil
	}
	number := r.Choose(ctx, "Which copy goes live? The others stay as they are.", len(r.found.copies))
	if number == 0 {
		return false, ctx.Err()
	}
	r.From, _ = r.found.copies[number-1].source.(*Folder)
	r.FromHere = r.From == nil
	if err := r.readBot(ctx); err != nil {
		return false, fmt.Errorf("copy %d: %w", number, err)
	}
	return true, nil
}
