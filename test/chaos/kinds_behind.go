//go:build unix

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// ballastKey is the key whose writes make the log long.
const ballastKey = "ballast"

// farBehind is how many bytes of the log a follower on a thin line lacks.
const farBehind = 50 << 20

// ballast writes about the given number of bytes to the log through one node, and returns an index that covers them.
func (r *run) ballast(n *node, bytes int) (index uint64, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), healLimit)
	defer cancel()
	noise := rand.NewChaCha8([32]byte{})
	value := make([]byte, 200<<10)
	for range bytes / len(value) {
		_, _ = noise.Read(value) // never fails
		if _, err := n.client.PutKV(ctx, ballastKey, value, nil); err != nil {
			return 0, fmt.Errorf("%w: %w", errSkipped, err)
		}
	}
	d, err := n.client.Digest(ctx)
	return d.AppliedIndex, err
}

// thinLine has a follower fall far behind while it is down. Then so many other nodes die that no majority is possible
// without this follower, and it comes back over a line of 2.5 MB/s. The fault's length counts from when the follower
// has caught up.
func thinLine(r *run, f fault) (string, func(), error) {
	lead, err := leader(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	if !r.members.TryLock() { // a follower without a vote would make no majority, and the dead ones wait for it
		return "", nil, fmt.Errorf("%w: the members are changing", errSkipped)
	}
	defer r.members.Unlock()
	var down []*node
	for _, n := range r.cluster.nodes {
		if n != lead && len(down) <= len(r.cluster.nodes)/2 && n.hold.TryLock() {
			down = append(down, n)
		}
	}
	if len(down) == 0 {
		return "", nil, fmt.Errorf("%w: all followers have trouble enough", errSkipped)
	}
	far := down[0]
	others := down[1:]
	r.cluster.kill(far)
	index, err := r.ballast(lead, farBehind)
	if err != nil {
		r.cluster.start(far)
		r.startAll(down, f, func(*node) {})
		return "", nil, err
	}
	for _, n := range others {
		r.cluster.kill(n)
	}
	heal := r.around([]int{far.Machine}, r.others(far), memnet.Link{Rate: 2_500_000})
	r.cluster.start(far)
	begun := time.Now()
	// The limit is generous, since other faults may hold the catch-up back.
	if err := wait.Try(3*healLimit, func() error { return far.hasApplied(index) }); err != nil {
		r.violate("%s has not caught up: %v", far.ID, err)
	}
	far.hold.Unlock()
	what := fmt.Sprintf("%s got %d MB over a thin line in %.1fs, with %d others dead",
		far.ID, farBehind>>20, time.Since(begun).Seconds(), len(others))
	return what, func() {
		heal()
		r.startAll(others, f, r.cluster.start)
	}, nil
}

func (n *node) hasApplied(index uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), second)
	defer cancel()
	d, err := n.client.Digest(ctx)
	if err == nil && d.AppliedIndex < index {
		return fmt.Errorf("it has applied %d of %d", d.AppliedIndex, index)
	}
	return err
}

// forgetSlowly runs `forget` for a user while a follower's links are slow. It returns in the middle of the leader's
// purge, when the leader has taken its snapshot and waits for the slow follower.
func forgetSlowly(r *run, f fault) (string, func(), error) {
	rng := f.rng()
	request, err := r.forgetRequest(rng)
	if err != nil {
		return "", nil, err
	}
	lead, err := chooser(leader).held(r, f) // its directory is read
	if err != nil {
		return "", nil, err
	}
	pattern := filepath.Join(lead.Dir, "snapshots", "*")
	lead.hold.Unlock()
	snapshots := func() []string {
		all, _ := filepath.Glob(pattern) // fails only for a malformed pattern
		return all
	}
	n := r.nodesBut(lead)[rng.IntN(len(r.cluster.nodes)-1)]
	heal := r.around([]int{n.Machine}, r.others(n), memnet.Link{Delay: between(rng, second/8, second/4)})
	before := snapshots()
	done := make(chan struct{})
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(context.Background(), 5*second) // the majority may need that follower
		defer cancel()
		_, _ = lead.client.Forget(ctx, request) // a refusal is no failure
	}()
	for sleep(done, 5*time.Millisecond) {
		if !slices.Equal(snapshots(), before) {
			break
		}
	}
	return lead.ID + " purges while " + n.ID + " is slow", func() {
		heal()
		<-done
	}, nil
}

// harm makes a follower unable to lead or to own a shard.
type harm func(r *run, victim, healthy *node) (undo func(), err error)

func dead(r *run, victim, _ *node) (func(), error) {
	r.cluster.kill(victim)
	return func() { r.cluster.start(victim) }, nil
}

func paused(r *run, victim, _ *node) (func(), error) {
	r.cluster.signal(victim, syscall.SIGSTOP)
	return func() { r.cluster.signal(victim, syscall.SIGCONT) }, nil
}

// lagging leaves the victim alive, but makes the log grow by more than the victim's link can carry during the fault.
func lagging(r *run, victim, healthy *node) (func(), error) {
	heal := r.around([]int{victim.Machine}, r.others(victim), memnet.Link{Rate: 300_000})
	_, err := r.ballast(healthy, 8<<20)
	return heal, err
}

// impossible has an operator insist on giving the leadership and a shard to a node that can take neither. The answers
// don't matter here; the bot has to go on.
func impossible(how harm) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		victim, err := chooser(follower).held(r, f)
		if err != nil {
			return "", nil, err
		}
		asked := r.nodesBut(victim)[f.seed%uint64(len(r.cluster.nodes)-1)]
		undo, err := how(r, victim, asked)
		shard := strconv.Itoa(f.rng().IntN(r.o.shards))
		end := func() {
			undo()
			victim.hold.Unlock()
			r.release(shard)
		}
		if err != nil {
			end()
			return "", nil, err
		}
		ctx, cancel := context.WithTimeout(context.Background(), 8*second)
		defer cancel()
		answers := errors.Join(
			asked.client.TransferLeadership(ctx, victim.ID),
			asked.client.TransferLeadership(ctx, victim.ID),
			asked.client.MoveShard(ctx, shard, victim.ID),
		)
		return fmt.Sprintf("the leadership twice, and shard %s, to %s: %q", shard, victim.ID,
			fmt.Sprint(answers)), end, nil
	}
}
