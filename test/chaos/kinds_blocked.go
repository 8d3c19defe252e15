//go:build unix

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"github.com/botnode/botnode/discord/sim"
)

// blocked has the proxy in front of Discord refuse one machine: it drops the machine's connections, or answers 403.
func blocked(who chooser) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		rng := f.rng()
		n, err := who(r, rng)
		if err != nil {
			return "", nil, err
		}
		if n.isBlocked.Swap(true) { // the end of the first fault would end the second too
			return "", nil, fmt.Errorf("%w: %s is blocked already", errSkipped, n.ID)
		}
		what := "Discord drops the connections of "
		var how sim.Fault
		if rng.IntN(2) == 0 {
			what = "Cloudflare refuses "
			how.Status = http.StatusForbidden
		}
		heal := r.cluster.Block(n.Node, how)
		return what + n.ID, func() {
			heal()
			n.isBlocked.Store(false)
		}, nil
	}
}

// workersNode chooses the node that runs the worker. In a run without one, it chooses a node that runs handlers.
func workersNode(r *run, rng *rand.Rand) (*node, error) {
	if !r.o.worker {
		return owner(r, rng)
	}
	ctx, cancel := context.WithTimeout(context.Background(), second)
	defer cancel()
	worker, err := r.anyNode(rng).client.Worker().Status(ctx)
	if err != nil || worker.Node == "" {
		return nil, fmt.Errorf("%w: the worker's node isn't known", errSkipped)
	}
	return r.cluster.byID(worker.Node), nil
}

// wasBlocked reports whether the node that has a folder was blocked in a span of time.
func (r *run) wasBlocked(folder string, during span) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.records, func(x record) bool {
		victim := x.what[strings.LastIndexByte(x.what, ' ')+1:]
		isOfNode := strings.HasPrefix(x.kind.name, "dc-block") && strings.Contains(folder, "/"+victim+"-home-")
		return isOfNode && during.meets(span{x.begun, x.end})
	})
}
