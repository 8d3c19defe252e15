//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/botnode/botnode/internal/network/memnet"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// A sick machine is neither well nor dead. A sickness comes alone, to a cluster at rest, before a run's other faults.
// So whatever is late or moves meanwhile has that one cause, and sickjudge.go can be strict.

// sickness is what a kind of fault that makes one machine sick may cost.
type sickness struct {
	// settlesIn is the time from its beginning in which answers may be late.
	settlesIn time.Duration
	// avoidedFor is for how long the cluster avoids the machine afterwards, so that its work returns that much later.
	avoidedFor time.Duration
	// movesWorker means that the machine can't serve a worker, which may leave it once, and return once.
	movesWorker bool
}

// sicknesses are the kinds of fault that make one machine sick. Those that last are longer than the minute after which
// the leadership follows the worker again, so that a loop shows.
var sicknesses = []kind{
	{
		name: "sick-line", weight: 3, least: 20 * second, most: 80 * second, network: true,
		sick: &sickness{settlesIn: 5 * second}, begin: slowLine(100*time.Millisecond, 350*time.Millisecond),
	},
	{ // the leader's answers come too late for the node to act
		name: "sick-far", weight: 1, least: 20 * second, most: 80 * second, network: true,
		sick: &sickness{settlesIn: 12 * second, movesWorker: true}, begin: slowLine(600*time.Millisecond, second),
	},
	{
		name: "sick-stall", weight: 3, least: second / 2, most: 5 * second / 2, network: true,
		sick: &sickness{settlesIn: 5 * second}, begin: stall,
	},
	{
		name: "sick-disk", weight: 3, least: 20 * second, most: 80 * second,
		sick: &sickness{settlesIn: 5 * second, avoidedFor: 30 * second}, begin: slowDisk(sickVictim, second/2),
	},
}

// sickPlan returns the sicknesses of a run: one of each kind that o.kinds names, or else two for every fifth seed on
// the virtual clock. They have a source of their own, so that a new kind changes no seed's other faults.
func sickPlan(o options) (faults []fault) {
	rng := rand.New(rand.NewPCG(o.seed, 8))
	all := chosenOf(sicknesses, o)
	if o.kinds == "" {
		if !o.virtual || o.seed%5 != 1 {
			return nil
		}
		all = []*kind{pick(rng, all), pick(rng, all)}
	}
	rng.Shuffle(len(all), func(i, k int) { all[i], all[k] = all[k], all[i] })
	for i, k := range all {
		faults = append(faults, fault{n: -1 - i, kind: k, length: between(rng, k.least, k.most), seed: rng.Uint64()})
	}
	return faults
}

// sickVictim chooses the worker's node in half of the cases, and else the leader or any node.
func sickVictim(r *run, rng *rand.Rand) (*node, error) {
	if rng.IntN(2) == 0 {
		return workersNode(r, rng)
	}
	return r.oftenLeader(rng), nil
}

// slowLine adds a time between two bounds to the round trips from one node to the others. Either the packets that the
// node sends take all of that time, or each direction takes half.
func slowLine(least, most time.Duration) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		rng := f.rng()
		n, err := sickVictim(r, rng)
		if err != nil {
			return "", nil, err
		}
		added := between(rng, least, most).Round(time.Millisecond)
		if rng.IntN(2) == 0 {
			heal := r.around([]int{n.Machine}, r.others(n), memnet.Link{Delay: added / 2})
			return fmt.Sprintf("the round trips of %s take %v longer", n.ID, added), heal, nil
		}
		out := memnet.Fault{From: []int{n.Machine}, To: r.others(n), Link: memnet.Link{Delay: added}}
		return fmt.Sprintf("what %s sends takes %v longer", n.ID, added), r.cluster.System.Break(out), nil
	}
}

// stall has a machine stand still. On the virtual clock a node can't be paused, so all its packets are held instead.
func stall(r *run, f fault) (string, func(), error) {
	if !r.o.virtual {
		return stop(sickVictim)(r, f)
	}
	n, err := sickVictim(r, f.rng())
	if err != nil {
		return "", nil, err
	}
	return n.ID + " stands still", r.around([]int{n.Machine}, append(r.others(n), testcluster.Discord), severed), nil
}

// sicken does one sickness, and watches the cluster until it has had time to recover.
func (r *run) sicken(ctx context.Context, f fault) {
	if err := wait.Try(gatherLimit, func() error { return r.atRest(ctx) }); err != nil {
		r.violate("the cluster doesn't come to rest before %s: %v", f.kind.name, err)
		return
	}
	x := sickTime{fault: f, before: r.countMoves()}
	if victim, err := sickVictim(r, f.rng()); err == nil { // the fault's seed makes it choose the same node
		x.hitsWorker = r.runsWorker(victim)
	}
	r.happen(ctx, f)
	x.healed = r.countMoves()
	sleep(ctx.Done(), f.kind.sick.avoidedFor+recoveryTime)
	x.recovered = r.countMoves()
	sleep(ctx.Done(), answerLimit) // the next fault mustn't delay an answer that is judged as part of this one
	r.mu.Lock()
	defer r.mu.Unlock()
	if slices.ContainsFunc(r.records, func(done record) bool { return done.n == f.n }) {
		r.sickTimes = append(r.sickTimes, x)
		r.actions["sick"]++
	}
}

// stillFor is longer than a worker has to serve until the shards and the leadership follow it.
const stillFor = 6 * second

// atRest returns nil if the cluster is healthy, its worker is at home if it has one, and nothing has moved for a while.
func (r *run) atRest(ctx context.Context) error {
	sleep(ctx.Done(), second) // the watchers have to see the cluster first
	before := r.countMoves()
	sleep(ctx.Done(), stillFor)
	if after := r.countMoves(); !after.equals(before) {
		return fmt.Errorf("first %+v, then %+v", before, after)
	}
	if r.o.hasHome() {
		if at, err := workersNode(r, fault{}.rng()); at != r.homeNode() {
			return wait.That(false, "the worker isn't at home (%v)", err)
		}
	}
	return r.healthy(ctx)
}
