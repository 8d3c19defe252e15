package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/internal/workerfiles/pack"
)

// checkMoves refuses a deploy whose code has a replicated file at another path, unless its migration names that file.
// The bot would start without its data. The nodes make the same check for the files that aren't replicated.
func (r *rollout) checkMoves(ctx context.Context, base *api.ReleaseSums, o *api.DeployOptions) error {
	i := slices.IndexFunc(r.list.Releases, func(each api.Release) bool { return each.Number == r.list.Current })
	if i < 0 || o.LeaveFiles {
		return nil
	}
	commit := r.list.Releases[i].Commit
	moves := r.packed.ReplicatedMoves(ctx, commit, base.CurrentPaths)
	// The usual advice for a new path, to put this folder's version there, would be wrong.
	r.packed.Omitted = slices.DeleteFunc(r.packed.Omitted, func(each pack.Omission) bool {
		return slices.ContainsFunc(moves, func(m pack.Move) bool { return m.To == each.Path })
	})
	moves = slices.DeleteFunc(moves, func(m pack.Move) bool {
		return pack.Mentions(o.Migrate, m.From+"/") || (!m.IsFolder && pack.Mentions(o.Migrate, m.From))
	})
	if len(moves) == 0 {
		return nil
	}
	var cluster api.FileList
	err := r.Ask(ctx, func(ctx context.Context, c *api.Client) (err error) {
		cluster, err = c.Files().Sums(ctx)
		return err
	})
	if err != nil {
		return err
	}
	moves = movesOfData(r.packed, moves, cluster.Files, strings.HasSuffix(commit, "-dirty"))
	return refuseMoves(moves, base.Replicated, cluster.Files)
}

// movesOfData returns the moves after which the bot would miss some of the cluster's files. wasDirty says that the
// current release differs from its commit, so that it may have a move already.
func movesOfData(packed *pack.Packed, moves []pack.Move, cluster []api.File, wasDirty bool) (needed []pack.Move) {
	for _, m := range moves {
		if count, _ := amountWithin(cluster, m.To); wasDirty && count > 0 {
			continue
		}
		var differs bool
		var databases []pack.Move
		for _, f := range cluster {
			if f.Kind == "folder" || !fileset.Covers([]string{m.From}, f.Path) {
				continue
			}
			to := m.To + strings.TrimPrefix(f.Path, m.From)
			sent := packed.Set.Get(to)
			differs = differs || sent == nil || sent.Sum().String() != f.Sum
			// A copied folder would keep the journals of an earlier copy, which don't fit the database.
			isThere := func(other api.File) bool { return other.Path == to }
			if m.IsFolder && filekind.Is(to, filekind.Database) && slices.ContainsFunc(cluster, isThere) {
				databases = append(databases, pack.Move{From: f.Path, To: to})
			}
		}
		if differs {
			needed = append(append(needed, m), databases...)
		}
	}
	return needed
}

// refuseMoves returns the refusal of a deploy with such moves, with the cure, or nil if there are none.
func refuseMoves(moves []pack.Move, replicated []string, cluster []api.File) error {
	if len(moves) == 0 {
		return nil
	}
	var pairs, targets []string
	var overwrites bool
	for _, m := range moves {
		pairs = append(pairs, m.From+" to "+m.To)
		targets = append(targets, m.To)
		if count, _ := amountWithin(cluster, m.To); count > 0 {
			overwrites = true
		}
	}
	cure := pack.MoveCure(moves, fileset.Uncovered(replicated, fileset.Roots(targets)), overwrites)
	err := fmt.Errorf("%w: nothing was changed, because the code moves %s, and the bot's data wouldn't follow",
		errs.ErrRefused, terminal.Visible(terminal.FewPaths(pairs)))
	return errs.WithHint(err, string(terminal.Visible(cure)))
}
