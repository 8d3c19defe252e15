package files

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/fileset"
	"github.com/botnode/botnode/internal/pause"
)

const (
	retryAfter     = 50 * time.Millisecond
	proposeTimeout = 10 * time.Second
)

var errConflict = errors.New("the cluster's files have changed meanwhile")

// claim is a folder's side of the log.
type claim struct {
	o *Options
	// id is in force from the revision since, in one generation. None changes after open.
	id, since, generation uint64
	// files are the state's after this node's last command, which the node itself may not have applied yet.
	files fsm.Files
}

func randomID() uint64 { return max(rand.Uint64(), 1) }

// applied returns the files in this node's state. lineage changes when others than a worker replace them.
func (c *claim) applied() (files fsm.Files, l lineage) {
	c.o.Cluster.View(func(s *fsm.State) {
		if b := s.Bot(c.o.Bot); b != nil {
			files = b.Files
		}
		l = lineage{s.ClusterID, s.Generation, files.PutRev}
	})
	return files, l
}

// isLost is safe for concurrent use.
func (c *claim) isLost() bool {
	files, l := c.applied()
	return l.Generation != c.generation || files.Rev >= c.since && files.Claim != c.id
}

// propose repeats a command until it has a result, and returns its version.
func (c *claim) propose(ctx context.Context, cmd fsm.Command) (uint64, error) {
	var res fsm.Result
	err := pause.Try(ctx, retryAfter, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
		defer cancel()
		res, err = c.o.Cluster.Propose(ctx, cmd)
		if err == nil && res.Code != fsm.OK { // the caller looks for the reason in the state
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

// record proposes the claim, with the reason why the files are unreplicated, if there is one.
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

// write commits a cut.
func (c *claim) write(ctx context.Context, next fileset.Set) (err error) {
	f := &c.files
	paths := c.o.Paths.Names()
	if next.Sum() == f.Set.Sum() && f.Unreplicated == "" && slices.Equal(paths, f.Paths) {
		return nil
	}
	var rev uint64
	cmd := fsm.WriteFiles{Bot: c.o.Bot, To: fsm.ToFiles, Rev: f.Rev, ID: randomID(), Claim: c.id, Paths: paths}
	for part := range cmd.Parts(f.Set, next) {
		if rev, err = c.propose(ctx, part); err != nil {
			return err
		}
	}
	f.Set = next
	f.Rev = rev
	f.Paths = paths
	f.Unreplicated = ""
	return nil
}

// retry calls record or write again after a conflict, while the claim holds.
func (c *claim) retry(ctx context.Context, try func() error) error {
	for !c.isLost() {
		if err := try(); !errors.Is(err, errConflict) {
			return err
		}
		files, _ := c.applied()
		if files.Claim != c.id {
			break
		}
		c.files = files
		if err := pause.For(ctx, retryAfter); err != nil {
			return err
		}
	}
	return errClaimLost
}
