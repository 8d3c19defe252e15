//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	// diskSize is the size of each node's disk. The disk's image file is sparse.
	diskSize = 1 << 30
	// hangLimit is how long a node has to survive a disk that hangs. After that, the guard in package consensus may end
	// the node.
	hangLimit = 4 * time.Second
	// errorLimit is how long a node may go on with a disk that returns errors. The node notices at its next write. A
	// node that hears from nobody writes only when it stands for election.
	errorLimit = 30 * time.Second
)

func diskVictim(r *run, rng *rand.Rand) (*node, error) { return r.oftenLeader(rng), nil }

// hangs freezes a node's disk.
func hangs(r *run, f fault) (string, func(), error) {
	n, err := chooser(diskVictim).held(r, f)
	if err != nil {
		return "", nil, err
	}
	if f.length > hangLimit {
		n.ending()
	}
	if err := n.disk.Freeze(); err != nil {
		r.violate("%v", err)
	}
	return "the disk of " + n.ID + " hangs", func() {
		defer n.hold.Unlock()
		if err := n.disk.Thaw(); err != nil {
			r.violate("%v", err)
		}
		r.revived(n)
	}, nil
}

// slowDisk has each sync of a node take between 200 ms and most.
func slowDisk(who chooser, most time.Duration) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		n, err := who.held(r, f)
		if err != nil {
			return "", nil, err
		}
		delay := between(f.rng(), second/5, most).Round(time.Millisecond)
		heal, err := r.cluster.System.DelaySyncs(n.Machine, n.proc(), delay)
		if err != nil {
			n.hold.Unlock()
			return "", nil, fmt.Errorf("%w: %w", errSkipped, err)
		}
		return fmt.Sprintf("each sync of %s takes %v", n.ID, delay), func() {
			defer n.hold.Unlock()
			heal()
		}, nil
	}
}

// revived waits until a node whose disk works again either answers or has ended. If it has ended, revived starts it.
func (r *run) revived(n *node) {
	if r.answers(n) {
		n.proc().ending.Store(false)
	} else {
		r.cluster.start(n)
	}
}

// answers waits until a node answers or has ended, and returns true if it answers.
func (r *run) answers(n *node) bool {
	err := wait.Try(healLimit, func() error {
		if _, err := n.status(context.Background()); n.proc().Alive() {
			return err
		}
		return nil
	})
	if err != nil {
		r.violate("%s neither answers nor ends: %v", n.ID, err)
	}
	return n.proc().Alive()
}

// diskErrors makes a node's disk return errors, so the node must end itself. Then the node is started again with the
// data that it had synced.
func diskErrors(r *run, f fault) (string, func(), error) {
	n, err := chooser(diskVictim).held(r, f)
	if err != nil {
		return "", nil, err
	}
	p := n.ending()
	if err := n.disk.Fail(); err != nil {
		r.violate("%v", err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), errorLimit)
	defer cancel()
	switch code, err := p.Wait(ctx); {
	case err != nil:
		r.violate("%s goes on %v after its disk failed", n.ID, errorLimit)
		p.Close()
	case code == 0:
		r.violate("%s ended with exit code 0 when its disk failed", n.ID)
	}
	return "the disk of " + n.ID + " errs", func() {
		defer n.hold.Unlock()
		r.replug(n)
	}, nil
}

// replug starts a node whose disk had failed.
func (r *run) replug(n *node) {
	if err := n.disk.Replug(); err != nil {
		r.violate("%s: %v", n.ID, err)
	}
	r.cluster.start(n)
}

// blackout cuts the power of all nodes at once. Every disk loses the data that wasn't synced.
func blackout(r *run, f fault) (string, func(), error) {
	held := r.holdAll()
	for _, n := range held {
		n.ending()
	}
	for _, n := range held {
		if err := n.disk.Fail(); err != nil {
			r.violate("%v", err)
		}
	}
	for _, n := range held {
		r.cluster.kill(n)
	}
	return fmt.Sprintf("%d nodes are without power", len(held)), func() { r.startAll(held, f, r.replug) }, nil
}

// fills uses up the free space on a node's disk. The node may end itself.
func fills(r *run, f fault) (string, func(), error) {
	n, err := chooser(diskVictim).held(r, f)
	if err != nil {
		return "", nil, err
	}
	n.ending()
	if err := n.disk.Fill(); err != nil {
		r.violate("%v", err)
	}
	return "the disk of " + n.ID + " is full", func() {
		defer n.hold.Unlock()
		if err := n.disk.Free(); err != nil {
			r.violate("%v", err)
		}
		r.revived(n)
	}, nil
}
