//go:build unix

package chaos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// replace takes a node out of the cluster by the function how, and has it join again with an empty directory. Only one
// node is replaced at a time, since a cluster can't survive a majority of empty directories.
func replace(how func(*run, *node) string) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		r.members.Lock()
		n := r.oftenLeader(f.rng())
		n.hold.Lock()
		action := how(r, n)
		r.did(action)
		return action + " " + n.ID, func() {
			defer r.members.Unlock()
			r.rejoin(n)
		}, nil
	}
}

// demote takes a node's vote away until the fault is over.
func demote(r *run, f fault) (string, func(), error) {
	lead, errLead := leader(r, f.rng())
	n, err := slowest(r, f.rng())
	if err = cmp.Or(errLead, err); err != nil {
		return "", nil, err
	}
	r.members.Lock()
	n.joining.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), 10*second)
	defer cancel()
	if err = lead.client.SetVoter(ctx, n.ID, false); err == nil {
		r.did("demote")
	}
	return fmt.Sprintf("%s is demoted: %v", n.ID, err), func() { // it may have happened despite an error
		defer r.members.Unlock()
		defer n.joining.Store(false)
		r.insist(n.ID+" gets no vote", func(ctx context.Context, at *node) error {
			return at.client.SetVoter(ctx, n.ID, true)
		})
	}, nil
}

func wipe(r *run, n *node) string {
	r.cluster.kill(n)
	return "wipe"
}

func remove(r *run, n *node) string {
	r.cluster.kill(n)
	r.insist(n.ID+" can't be removed", func(ctx context.Context, at *node) error {
		if err := at.client.RemoveNode(ctx, n.ID, false); !errors.Is(err, errs.ErrUnknownNode) {
			return err
		}
		return nil // an earlier try has done it
	})
	if r.o.worker { // another machine takes its place
		r.cluster.newHome(n)
	}
	return "remove"
}

// leave has a node leave the cluster. If other faults prevent that for long, the node is removed instead.
func leave(r *run, n *node) string {
	ctx, cancel := context.WithTimeout(context.Background(), healLimit)
	defer cancel()
	p := n.ending()
	for p.Alive() && n.client.Leave(ctx) != nil {
		if !sleep(ctx.Done(), second) {
			return remove(r, n)
		}
	}
	r.cluster.endsWell(n, "`botnode leave`")
	return "leave"
}

// rejoin starts a held node with an empty directory, and waits until it is a voter. Other faults may hit it meanwhile.
func (r *run) rejoin(n *node) {
	n.joining.Store(true)
	defer n.joining.Store(false)
	invite := func() {
		r.insist("no join token", func(ctx context.Context, at *node) error { return r.cluster.invite(ctx, n, at) })
	}
	invite()
	old := n.Dir
	n.Dir = fmt.Sprint(old, "+")
	n.Args = r.cluster.joinArgs(n)
	r.cluster.start(n)
	_ = os.RemoveAll(old) // not before: a virtual process closes its files after its end
	n.hold.Unlock()
	err := wait.Try(3*healLimit, func() error { // generous, since other faults may hold it back
		err := wait.Try(10*time.Second, n.votes)
		if err != nil {
			invite() // a rotation of the keys voids a token
		}
		return err
	})
	if err != nil {
		r.violate("%s has not joined again: %v", n.ID, err)
	}
}
