package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/filetar"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// pack reads a bot's folder into r.packed, and returns what the cluster has of its releases.
func (r *rollout) pack(ctx context.Context, from pack.Options) (base api.ReleaseSums, err error) {
	// A node that has just started has yet to tell the cluster that it accepts deploys.
	refused := func(err error) bool { return errors.Is(err, errs.ErrRefused) }
	err = r.askStartingNode(ctx, refused, func(ctx context.Context, c *api.Client) (err error) {
		base, err = c.Releases().Sums(ctx)
		return err
	})
	if err != nil {
		return base, err
	}
	if err := r.Ask(ctx, r.readList); err != nil { // the wait may have brought a node with code of its own
		return base, err
	}
	from.Replicated = base.Replicated
	from.Absent = base.Absent
	from.StateFiles = base.StateFiles
	r.packed, err = pack.Release(ctx, from)
	return base, err
}

// showLeftOut says what the release lacks, apart from the secrets that are sent beside it or were offered.
func (r *rollout) showLeftOut(base *api.ReleaseSums, secrets []string) {
	for _, each := range r.packed.Omitted {
		if !slices.Contains(secrets, each.Path) {
			r.Warnf("left out %s: %s\n", terminal.Visible(each.Path), terminal.Visible(r.WithProgramName(each.Why)))
		}
	}
	// A later deploy names only the ignored paths that are newly missing, as after a forgotten --include.
	first := isFirstDeploy(&r.list)
	databases := r.packed.IgnoredDatabases()
	var ignored, data []string
	for _, name := range r.packed.Ignored {
		isWithin := func(path string) bool { return fileset.Within(path, name) }
		worthTelling := first || slices.ContainsFunc(base.Paths, isWithin)
		switch {
		case !worthTelling, slices.Contains(secrets, name), filekind.Is(name, filekind.Journal):
		case slices.ContainsFunc(databases, isWithin):
			data = append(data, name)
		default:
			ignored = append(ignored, name)
		}
	}
	for _, name := range data {
		r.Warnf("left out %s, which git ignores: if the bot needs that data, `botnode files put %[1]s` sends it\n",
			terminal.Visible(name))
	}
	if len(ignored) > 0 {
		r.Warnf("left out what git ignores: %s; `--include PATH` sends it\n",
			terminal.Visible(terminal.FewPaths(ignored)))
	}
	for _, note := range r.packed.Notes {
		r.Warnf("%s\n", terminal.Visible(note))
	}
}

// send uploads r.packed as a new release.
func (r *rollout) send(ctx context.Context, base *api.ReleaseSums, o api.DeployOptions) error {
	set := r.packed.Set
	known := make(map[string]bool)
	for _, sum := range base.Sums {
		known[sum] = true
	}
	r.Printf("sending %s\n", changesText(set, known))
	if added := newFiles(set, slices.Sorted(slices.Values(base.Paths))); len(base.Paths) > 0 && len(added) > 0 {
		r.Printf("new in this release: %s\n", terminal.Visible(terminal.FewPaths(added)))
	}
	var keep []string
	for _, path := range base.CurrentPaths {
		if fileset.Covers(r.packed.Written, path) && !fileset.Covers(base.Replicated, path) {
			keep = append(keep, path)
		}
	}
	o.Keep = &keep
	r.id = rand.Uint64() | 1
	o.ID = r.id
	o.Commit = pack.Commit(ctx, r.packed.Dir)
	if o.Commit != "" && isFirstDeploy(&r.list) {
		r.Warnf("a release is no git checkout: from now on `git pull` doesn't update the bot, " +
			"even if the bot runs it itself. Pull here, and run `botnode deploy`\n")
	}
	return r.Upload(ctx, func(ctx context.Context, c *api.Client) (err error) {
		archive := filetar.Stream(set, known)
		defer func() { _ = archive.Close() }()
		r.number, err = c.Releases().Deploy(ctx, archive, o)
		return err
	})
}

// missedDatabase matches what SQLite says of a database that is missing, or that it has just created. It names no file.
var missedDatabase = regexp.MustCompile(`no such table|unable to open database`)

// missedHint says what to type if the release has failed for lack of a file that was left out, or returns "".
func (r *rollout) missedHint() string {
	if r.packed == nil { // a rollback
		return ""
	}
	output := []string{cmp.Or(r.release().Why, r.list.Worker.Why)}
	for _, in := range r.list.Installs {
		if in.State == "failed" {
			output = append(output, in.Output)
		}
	}
	printed := strings.Join(output, "\n")
	name, isFolder := r.packed.Missed(printed)
	databases := r.packed.IgnoredDatabases()
	if name == "" && len(databases) > 0 && missedDatabase.MatchString(printed) {
		name = databases[0]
	}
	if name == "" {
		return ""
	}
	put := "run `botnode files put " + name + "`, and deploy again"
	switch {
	case slices.Contains(databases, name):
		return "the release lacks the database " + name + ", which git ignores; " + put
	case slices.Contains(r.packed.Secrets(), name):
		return "the release lacks " + name + "; `botnode deploy --secrets` sends it as a secret"
	case !slices.Contains(r.packed.Ignored, name):
		return "the release lacks " + name + "; " + put
	case isFolder:
		return fmt.Sprintf("the release lacks %s, which git ignores; `--build COMMAND` makes it on the nodes, "+
			"and `--include %[1]s` sends it. If it has data or secrets, %s", name, put)
	}
	return fmt.Sprintf("the release lacks %s, which git ignores; `--include %[1]s` sends it. "+
		"If it has data or secrets, %s", name, put)
}

// changesText says how many files of set have to be uploaded, and their size. known holds the checksums of the files
// that the cluster already has.
func changesText(set fileset.Set, known map[string]bool) string {
	var count int
	var size int64
	for f := range set.All() {
		if f.Kind != fileset.Folder && !known[f.Sum().String()] {
			count++
			size += f.Size()
		}
	}
	return fmt.Sprintf("%d of %s (%s)", count, plural.Of(set.Files(), "file"), terminal.BytesText(uint64(size)))
}

// newFiles returns the paths of the files in set that aren't in before. before must be sorted.
func newFiles(set fileset.Set, before []string) (added []string) {
	for f := range set.All() {
		if _, had := slices.BinarySearch(before, f.Path); !had && f.Kind != fileset.Folder {
			added = append(added, f.Path)
		}
	}
	return added
}
