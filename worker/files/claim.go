package files

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

const (
	retryAfter     = 50 * time.Millisecond
	proposeTimeout = 10 * time.Second
)

var errConflict = errors.New("the cluster's files have changed meanwhile")

// claim is this node's exclusive right to commit the worker's files, and proposes the commands that use that right.
//
// A claim is a random number. It is stored in the replicated state, and in the marker file of the one folder that has
// the committed files or later ones. The state accepts new files only with its current claim, so a node that has been
// replaced can't overwrite the files of its successor.
type claim struct {
	o *Options

	// These don't change after folder.open.
	id         uint64 // the random number
	since      uint64 // the revision of the state's files from which the state has id
	generation uint64 // of the state; a restore changes it, and so ends the claim

	// files are the state's files after this node's last command, which the node itself may not have applied yet.
	files fsm.Files
}

func randomID() uint64 { return max(rand.Uint64(), 1) }

// applied returns the files as this node's replica of the state has them, and their lineage. The lineage changes when
// the files are replaced by anything but the worker, such as a restore or a `botnode files put`.
func (c *claim) applied() (files fsm.Files, l lineage) {
	c.o.Cluster.View(func(s *fsm.State) {
		if b := s.Bot(c.o.Bot); b != nil {
			files = b.Files
		}
		l = lineage{s.ClusterID, s.Generation, files.PutRev}
	})
	return files, l
}

// isLost reports whether a restore or another node's claim has ended this claim. It is safe for concurrent use.
func (c *claim) isLost() bool {
	files, l := c.applied()
	wasRestored := l.Generation != c.generation
	hasAppliedOwnClaim := files.Rev >= c.since // before that, the replica still shows the previous claim
	wasReplaced := hasAppliedOwnClaim && files.Claim != c.id
	return wasRestored || wasReplaced
}

// propose repeats a command until it has a result, and returns the files' new revision.
func (c *claim) propose(ctx context.Context, cmd fsm.Command) (uint64, error) {
	var res fsm.Result
	err := pause.Try(ctx, retryAfter, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		res, err = c.o.Cluster.Propose(ctx, cmd)
		// After a refusal the caller looks for the reason in the state, so the replica has to be up to date.
		if err == nil && res.Code != fsm.OK {
			err = c.o.Cluster.Sync(ctx)
		}
		return err
	})
	switch {
	case err != nil:
		return 0, err
	case res.Code == fsm.Conflict:
		return 0, errConflict
	case res.Code != fsm.OK:
		return 0, fmt.Errorf("the cluster refuses the files: %s", res.Msg)
	}
	return res.Version, nil
}

// record proposes the claim. If unreplicated isn't "", it also records that the files can't be replicated, and why.
func (c *claim) record(ctx context.Context, unreplicated string) error {
	rev, err := c.propose(ctx, &fsm.ClaimFiles{
		Bot: c.o.Bot, Node: c.o.Cluster.Self(), Rev: c.files.Rev, Claim: c.id, Unreplicated: unreplicated,
	})
	if err == nil {
		c.files.Rev = rev
		c.files.Unreplicated = unreplicated
	}
	return err
}

// write commits next as the new version of the files, unless the state has that version already.
func (c *claim) write(ctx context.Context, next fileset.Set) (err error) {
	f := &c.files
	paths := c.o.Paths.Names()
	hasSamePaths := slices.Equal(paths, f.Paths) && slices.Equal(c.o.leftOut, f.LeftOut.OfSet)
	if next.Sum() == f.Set.Sum() && f.Unreplicated == "" && hasSamePaths {
		return nil
	}
	var rev uint64
	cmd := fsm.WriteFiles{Bot: c.o.Bot, To: fsm.ToFiles, Rev: f.Rev, ID: randomID(), Claim: c.id, Paths: paths}
	for write := range cmd.Commands(f.Set, next) {
		if rev, err = c.propose(ctx, write); err != nil {
			return err
		}
	}
	f.Set = next
	f.Rev = rev
	f.Paths = paths
	f.LeftOut.OfSet = c.o.leftOut
	f.Unreplicated = ""
	return nil
}

// retry calls try, which is record or write. After a conflict it reads the state's files anew and calls try again, for
// as long as the claim holds.
func (c *claim) retry(ctx context.Context, try func() error) error {
	for !c.isLost() {
		if err := try(); !errors.Is(err, errConflict) {
			return err
		}
		files, _ := c.applied()
		// The state would take a cut for one that has the paths which are no longer left out.
		hasOtherPaths := !slices.Equal(files.LeftOut.InForce, c.o.leftOut)
		if files.Claim != c.id || hasOtherPaths {
			break
		}
		c.files = files
		if err := pause.For(ctx, retryAfter); err != nil {
			return err
		}
	}
	return errClaimLost
}
