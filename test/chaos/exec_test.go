//go:build unix

package chaos

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/testkit/simtest"
)

// A node may be answered by the leader again before it has applied the entry that dropped its exec. By then the worker
// runs at another node, so the command has to stay paused until it is killed.
func TestDroppedExecStaysPaused(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		o := virtualOptions(t, 1, 0)
		withWorker(&o)
		r := begin(t, o)
		r.during(t.Context(), func(ctx context.Context) {
			defer close(r.done)
			status, err := r.cluster.nodes[0].client.Worker().Status(ctx)
			r.cluster.Must(err)
			n := r.cluster.byID(status.Node)
			_, end, err := execCommand(true)(r, fault{length: 9 * second, seed: 1})
			r.cluster.Must(err)
			defer end()
			time.Sleep(second)
			cutOff := kind{name: "net-owner", begin: isolate(func(*run, *rand.Rand) (*node, error) { return n, nil })}
			r.happen(ctx, fault{kind: &cutOff, length: 5 * second})
			time.Sleep(2 * second)
		})
		verdict(t, r)
	})
}
