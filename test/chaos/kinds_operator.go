//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// operate sends a request to a random node, like an operator who doesn't know what state the cluster is in. A refusal
// is no failure of the test.
func (r *run) operate(f fault, ask func(context.Context, *node) error) error {
	n := r.anyNode(f.rng())
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	if err := ask(ctx, n); err != nil {
		return fmt.Errorf("%w: %w", errSkipped, err)
	}
	return nil
}

// move moves a shard to a node, where it stays until the fault is over.
func move(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	shard := strconv.Itoa(rng.IntN(r.o.shards))
	to := r.anyNode(rng)
	err := r.operate(f, func(ctx context.Context, n *node) error { return n.client.MoveShard(ctx, shard, to.ID) })
	return "shard " + shard + " is moved to " + to.ID, func() { r.release(shard) }, err
}

// release takes a shard's pin away.
func (r *run) release(shard string) {
	r.insist("shard "+shard+" is not released", func(ctx context.Context, n *node) error {
		return n.client.MoveShard(ctx, shard, "")
	})
}

// transfer moves leadership.
func transfer(r *run, f fault) (string, func(), error) {
	to, err := follower(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	err = r.operate(f, func(ctx context.Context, n *node) error { return n.client.TransferLeadership(ctx, to.ID) })
	return "leadership is moved to " + to.ID, func() {}, err
}

// drain takes all shards off a node.
func drain(r *run, f fault) (string, func(), error) {
	who := r.anyNode(f.rng())
	err := r.operate(f, func(ctx context.Context, n *node) error { return n.client.Drain(ctx, who.ID, true) })
	return who.ID + " is drained", func() { r.undrain(who) }, err
}

func (r *run) undrain(who *node) {
	r.insist(who.ID+" stays drained", func(ctx context.Context, n *node) error {
		return n.client.Drain(ctx, who.ID, false)
	})
}

// rotate replaces the cluster's authority, certificates and secret.
func rotate(r *run, f fault) (string, func(), error) {
	err := r.operate(f, func(ctx context.Context, n *node) error { return n.client.RotateTLS(ctx) })
	return "the cluster's keys are rotated", func() {}, err
}

// forget erases one of the users who write, for which each node purges its log. No message may be lost for that.
func forget(r *run, f fault) (string, func(), error) {
	request, err := r.forgetRequest(f.rng())
	if err != nil {
		return "", nil, err
	}
	var answer api.Forgotten
	// An attempt may take all the time that there is. Each further attempt would queue another scan of the state, and
	// wait behind the scans of the attempts before it.
	limit := r.timeToHeal()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	r.insistFor(limit, "a user is not forgotten", func(_ context.Context, n *node) (err error) {
		answer, err = n.client.Forget(ctx, request)
		return err
	})
	if slices.ContainsFunc(answer.Nodes, func(n api.ForgetNode) bool { return n.State == api.ForgetDone }) {
		r.did("forget")
	}
	return fmt.Sprintf("a user is forgotten: %d events, nodes %v", answer.Events, answer.Nodes), func() {}, nil
}

// forgetRequest names one of the users who write.
func (r *run) forgetRequest(rng *rand.Rand) (api.ForgetRequest, error) {
	guilds := r.cluster.Sim.GuildIDs()
	user, err := r.cluster.Sim.GuildOwner(guilds[rng.IntN(len(guilds))])
	return api.ForgetRequest{User: discord.Snowflake(user)}, err
}

// insist sends a request to one node after the other until it succeeds. If it never does, the text otherwise is
// reported as a violation.
func (r *run) insist(otherwise string, ask func(context.Context, *node) error) {
	r.insistFor(healLimit, otherwise, ask)
}

// insistFor is insist with another time limit.
func (r *run) insistFor(limit time.Duration, otherwise string, ask func(context.Context, *node) error) {
	i := 0
	err := wait.Try(limit, func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		i++
		return ask(ctx, r.cluster.nodes[i%len(r.cluster.nodes)])
	})
	if err != nil {
		r.violate("%s: %v", otherwise, err)
	}
}

// timeToHeal returns the time that is left until the cluster must be well. healLimit counts from the end of the faults,
// since they may leave the cluster without a majority for longer than that.
func (r *run) timeToHeal() time.Duration {
	return max(time.Until(r.scheduleBegan.Add(r.o.length+r.o.idleTime)), 0) + healLimit
}

// rotated waits until no node reports an unfinished rotation of the keys.
func (r *run) rotated(ctx context.Context) {
	err := wait.Try(healLimit, func() error {
		for _, n := range r.cluster.nodes {
			t, err := n.client.TLS(ctx)
			if err != nil {
				return err
			}
			if t.Next != 0 {
				return fmt.Errorf("%s: the keys of epoch %d are not everywhere: %+v", n.ID, t.Next, t.Members)
			}
		}
		return nil
	})
	if err != nil {
		r.violate("a rotation of the cluster's keys has not ended: %v", err)
	}
}
