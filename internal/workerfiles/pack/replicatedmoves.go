package pack

import (
	"context"
	"path"
	"regexp"
	"slices"

	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

var (
	// commitForm matches what Commit returns. Its group is git's name of the commit.
	commitForm = regexp.MustCompile(`^([0-9a-f]+)(-dirty)?$`)
	// gitChange matches a deleted path, or the two paths of a rename, in the output of `git diff -z --name-status`.
	gitChange = regexp.MustCompile(`D\x00([^\x00]+)\x00|R\d*\x00([^\x00]+)\x00([^\x00]+)\x00`)
)

// ReplicatedMoves returns the replicated files and folders that the bot's folder has at other paths than it had for the
// current release. No node can notice those, since a release has nothing at a replicated path. commit and current are
// the commit and the paths of the current release.
func (r *Packed) ReplicatedMoves(ctx context.Context, commit string, current []string) (moves []Move) {
	if len(r.Replicated) == 0 {
		return nil
	}
	renames, deleted, isKnown := r.changesSince(ctx, commit)
	if !isKnown {
		deleted = r.Replicated
	}
	for _, m := range slices.Concat(renames, r.namesakes(deleted, current)) {
		// The bot goes on using a file that was only taken out of git, and that has left a warns.example.json behind.
		leftTemplate := r.ignores.match(m.From, false) && path.Base(m.From) != path.Base(m.To)
		isGone := fileset.Covers(r.Replicated, m.From) && !exists(r.local(m.From))
		if !isGone || leftTemplate || slices.Contains(current, m.To) {
			continue
		}
		m = r.widen(m)
		if !slices.ContainsFunc(moves, func(known Move) bool { return known.From == m.From }) {
			moves = append(moves, m)
		}
	}
	return moves
}

// changesSince asks git which files of a commit the bot's folder has at other paths, and which it lacks. isKnown is
// false without a repository, and in a clone that lacks the commit.
func (r *Packed) changesSince(ctx context.Context, commit string) (renames []Move, deleted []string, isKnown bool) {
	m := commitForm.FindStringSubmatch(commit)
	if m == nil {
		return nil, nil, false
	}
	out, err := runGit(ctx, r.Dir, "diff", "-z", "--relative", "--name-status", "-M", "--diff-filter=DR", m[1], "--")
	for _, change := range gitChange.FindAllStringSubmatch(out, -1) {
		if change[1] != "" {
			deleted = append(deleted, change[1])
		} else {
			renames = append(renames, Move{From: change[2], To: change[3]})
		}
	}
	return renames, deleted, err == nil
}

// namesakes finds the moves that git doesn't see as such: it pairs each deleted path that git doesn't ignore with a
// file of the same name that is new in the release.
func (r *Packed) namesakes(deleted, current []string) (moves []Move) {
	current = slices.Sorted(slices.Values(current))
	var added []string
	for f := range r.Set.All() {
		if _, isOld := slices.BinarySearch(current, f.Path); !isOld && f.Kind != fileset.Folder {
			added = append(added, f.Path)
		}
	}
	for _, name := range deleted {
		if to := Namesake(name, added); to != "" && !r.ignores.match(name, false) {
			moves = append(moves, Move{From: name, To: to})
		}
	}
	return moves
}

// widen returns the move of the highest replicated folder that has moved as a whole with a file. The bot may have files
// there that git doesn't know. A folder with code is never the target, since it would have to be replicated.
func (r *Packed) widen(m Move) Move {
	for path.Base(m.From) == path.Base(m.To) {
		above := Move{From: path.Dir(m.From), To: path.Dir(m.To), IsFolder: true}
		isCodeThere := func(name string) bool {
			return fileset.Within(name, above.To) && filekind.Is(name, filekind.Code)
		}
		isGone := fileset.Covers(r.Replicated, above.From) && !exists(r.local(above.From))
		if !isGone || above.To == "." || slices.ContainsFunc(r.Set.Paths(), isCodeThere) {
			break
		}
		m = above
	}
	return m
}
