//go:build unix

package chaos

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/testworker"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// canaryTime is so short that a deploy rolls through all parts within a run.
const canaryTime = 2 * second

// partsSettings are the values of the setting worker_parts. Some share a part, and most totals differ from that of the
// cluster's own shards. Without the setting, the program chooses one of childLayouts at each start.
var partsSettings = []string{"3/3", "2/4", "", "3/4", "4/6", "", "2/2", fsm.PartsOfManager}

// childLayouts are the children that the program may start, in the form of the setting. With "" it is one process.
var childLayouts = []string{"", "3/3", "2/4", "2/2"}

// chooseChildren returns the shards of the children that a process is to start, if any.
func (w *workerBooks) chooseChildren(p *testworker.Process, rng *rand.Rand) []fsm.ShardList {
	if !w.r.o.parts || !p.Shards.IsZero() {
		return nil
	}
	children, _ := fsm.ParseRanges(childLayouts[rng.IntN(len(childLayouts))]) // all layouts are valid
	return children
}

// killPart kills one of the worker's processes: a part, a child or a manager. It excuses no rerun in any other part.
func killPart(r *run, f fault) (string, func(), error) {
	w := r.worker
	alive := w.alive()
	if len(alive) == 0 {
		return "", nil, fmt.Errorf("%w: the worker doesn't run", errSkipped)
	}
	victim := alive[f.rng().IntN(len(alive))]
	victim.Kill()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range alive {
		if s == victim || s.Parent == victim.Process {
			s.killed = true
		}
	}
	return "kill -9 of the worker's process" + describePart(victim.Process), func() {}, nil
}

// restartPart restarts the part that has shard 0 or 1.
func restartPart(r *run, f fault) (string, func(), error) {
	shard := strconv.FormatUint(f.seed%2, 10)
	err := r.operate(f, func(ctx context.Context, n *node) error {
		_, err := n.client.Worker().RestartPart(ctx, shard, nil)
		return err
	})
	if err == nil {
		r.did("restart a part")
	}
	return "the part with shard " + shard + " is restarted", func() {}, err
}

// deployToCanary deploys a release that works, and returns when its canary serves, or after five seconds.
func deployToCanary(r *run, f fault) (string, func(), error) {
	what, end, err := deploy(codeWorks)(r, f)
	for limit := time.Now().Add(5 * second); err == nil && time.Now().Before(limit) && !r.isInCanary(f); {
		time.Sleep(moment)
	}
	return what, end, err
}

// isInCanary reports false if the node that it asks doesn't answer.
func (r *run) isInCanary(f fault) bool {
	return nil == r.operate(f, func(ctx context.Context, n *node) error {
		status, err := n.client.Worker().Status(ctx)
		return cmp.Or(err, wait.That(status.Restart != nil && status.Restart.Step == api.StepCanary, "no canary"))
	})
}

// changeParts gives the setting worker_parts another value.
func changeParts(r *run, f fault) (string, func(), error) {
	var setting string
	err := r.operate(f, func(ctx context.Context, n *node) error {
		config, _, err := n.config(ctx)
		if err != nil {
			return err
		}
		rng := f.rng()
		setting = config.WorkerParts
		for setting == config.WorkerParts {
			setting = partsSettings[rng.IntN(len(partsSettings))]
		}
		return n.setParts(ctx, setting)
	})
	if err == nil {
		r.did("parts")
	}
	return fmt.Sprintf("worker_parts is set to %q", setting), func() {}, err
}

func (n *node) config(ctx context.Context) (config fsm.Config, revision uint64, err error) {
	stored, err := n.client.Config(ctx)
	if err != nil {
		return config, 0, err
	}
	config, err = fsm.ParseConfig(stored.Config)
	return config, stored.Revision, err
}

func (n *node) setParts(ctx context.Context, setting string) error {
	return n.configure(ctx, func(config *fsm.Config) { config.WorkerParts = setting })
}

func (n *node) configure(ctx context.Context, change func(*fsm.Config)) error {
	config, revision, err := n.config(ctx)
	if err != nil {
		return err
	}
	change(&config)
	text, err := json.Marshal(config)
	if err != nil {
		return err
	}
	_, err = n.client.Configure(ctx, revision, text)
	return err
}
