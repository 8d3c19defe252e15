package pack

import (
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/filekind"
	"github.com/botnode/botnode/internal/fileset"
)

// commitForm matches what Commit returns. Its group is git's name of the commit.
var commitForm = regexp.MustCompile(`^([0-9a-f]+)(-dirty)?$`)

// ReplicatedMoves returns the replicated files and folders that the bot's folder has at other paths than it had for the
// current release. No node can notice those, since a release has nothing at a replicated path. commit and current are
// the commit and the paths of the current release.
func (r *Packed) ReplicatedMoves(ctx context.Context, commit string, current []string) (moves []Move) {
	if len(r.Replicated) == 0 {
		return nil
	}
	for _, m := range slices.Concat(r.renamesSince(ctx, commit), r.namesakes(current)) {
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

// renamesSince asks git which files of the bot's folder have other paths than in a commit.
func (r *Packed) renamesSince(ctx context.Context, commit string) (moves []Move) {
	m := commitForm.FindStringSubmatch(commit)
	if m == nil {
		return nil
	}
	// This fails without a repository, and in a clone that lacks the commit.
	out, _ := runGit(ctx, r.Dir, "diff", "-z", "--relative", "--name-status", "-M", "--diff-filter=R", m[1], "--")
	for rename := range slices.Chunk(strings.Split(out, "\x00"), 3) { // a score and two paths
		if len(rename) == 3 {
			moves = append(moves, Move{From: rename[1], To: rename[2]})
		}
	}
	return moves
}

// namesakes finds moves that git doesn't know of: it pairs each replicated path that git doesn't ignore with a file of
// the same name that is new in the release.
func (r *Packed) namesakes(current []string) (moves []Move) {
	current = slices.Sorted(slices.Values(current))
	var added []string
	for f := range r.Set.All() {
		if _, isOld := slices.BinarySearch(current, f.Path); !isOld && f.Kind != fileset.Folder {
			added = append(added, f.Path)
		}
	}
	for _, root := range r.Replicated {
		if to := Namesake(root, added); to != "" && !r.ignores.match(root, false) {
			moves = append(moves, Move{From: root, To: to})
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
