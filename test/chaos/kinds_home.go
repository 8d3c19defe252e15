//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

const (
	// gatherLimit is how long everything may take to reach its place. It spans a few doubled waits of the leader.
	gatherLimit = 8 * time.Minute
	// restTime is for how long nothing may move after that. It is longer than the longest wait of a fail-back.
	restTime = 70 * second
)

func (o options) hasHome() bool { return o.follows && !o.parts }

// home chooses the worker's home node.
func home(r *run, _ *rand.Rand) (*node, error) { return r.homeNode(), nil }

func (r *run) homeNode() *node { return r.cluster.nodes[1] }

// placeWorker makes the settings that say where the worker runs, and what follows it.
func (r *run) placeWorker() {
	if !r.o.follows {
		r.cluster.OK(names[0], "config", "set", "follow_worker=false")
	}
	if r.o.hasHome() {
		placement := "placement=prefer:" + r.homeNode().ID
		r.cluster.OK(names[0], "config", "set", placement, "failback=true", "failback_after=2s")
	}
}

// breakHome reboots the home node, which from then on can't start the worker.
func breakHome(r *run, f fault) (string, func(), error) {
	what, end, err := kill(home)(r, f)
	if err == nil {
		r.brokenFolder.Store(new(filepath.Base(r.homeNode().Home)))
	}
	return what + ", where the worker no longer starts", end, err
}

func (r *run) isOnBrokenHome(p *testworker.Process) bool {
	folder := r.brokenFolder.Load()
	return folder != nil && strings.Contains(p.Dir, *folder)
}

// takeOver pins the worker and all shards to a node until the fault is over.
func takeOver(r *run, f fault) (string, func(), error) {
	to := r.anyNode(f.rng())
	// A request that fails may have pinned them too, so the fault always has its end.
	err := r.operate(f, func(ctx context.Context, n *node) error { return n.client.Takeover(ctx, to.ID) })
	return fmt.Sprintf("%s takes the bot over: %v", to.ID, err), func() {
		r.insist("the bot stays pinned", func(ctx context.Context, n *node) error { return n.client.Takeover(ctx, "") })
	}, nil
}

// judgePlaces checks that the worker gets home, that the cluster follows it, and that nothing moves from then on.
func (r *run) judgePlaces(ctx context.Context) {
	if !r.o.hasHome() {
		return
	}
	gathered, err := r.places(ctx)
	for end := time.Now().Add(gatherLimit); err != nil; gathered, err = r.places(ctx) {
		if time.Now().After(end) {
			r.violate("the cluster hasn't gathered: %v", err)
			return
		}
		sleep(ctx.Done(), second)
	}
	r.idlers.Add(1) // the watchers' questions would take most of the CPU time
	defer r.idlers.Add(-1)
	sleep(ctx.Done(), restTime)
	if later, err := r.places(ctx); later != gathered {
		r.violate("something keeps moving: first %s, then %s (%v)", gathered, later, err)
	}
	r.did("gather")
}

// places returns a text that changes with each move, or an error if something isn't where it belongs.
func (r *run) places(ctx context.Context) (string, error) {
	st, err := r.cluster.nodes[0].status(ctx)
	if err == nil {
		err = served(st, r.o)
	}
	if err != nil {
		return "", err
	}
	w := st.Bots[0].Worker
	_, hasFailedAtHome := w.Home.FailedMoves[r.homeNode().ID]
	mayBeAway := hasFailedAtHome && (r.brokenFolder.Load() != nil || r.hasHad("worker-kill"))
	if w.State != api.WorkerActive || (w.Node != r.homeNode().ID && !mayBeAway) {
		return "", fmt.Errorf("the worker is %s on %q: %+v", w.State, w.Node, w.Home)
	}
	if st.Leader.ID != w.Node && !r.hasHad("op-transfer", "op-to-", "op-restore") {
		return "", fmt.Errorf("the worker is on %s, and %s leads", w.Node, st.Leader.ID)
	}
	var epochs []uint64
	for _, sh := range st.Shards {
		if sh.Owner != w.Node && sh.Pin == "" {
			return "", fmt.Errorf("the worker is on %s, and shard %d on %s", w.Node, sh.ID, sh.Owner)
		}
		epochs = append(epochs, sh.Epoch)
	}
	// A leader that an operator may have chosen may yet follow the worker, once.
	lastTerm := st.Term
	if st.Leader.ID != w.Node {
		lastTerm++
	}
	return fmt.Sprintf("%d starts, epochs %v, term %d", r.worker.launches.Load(), epochs, lastTerm), nil
}

// hasHad reports whether the run has had a fault whose name begins with one of the prefixes.
func (r *run) hasHad(prefixes ...string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(x.kind.name, prefix) })
	})
}
