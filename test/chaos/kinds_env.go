//go:build unix

package chaos

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// This file has `botnode env set`, with its checks.

// variableChange is a change that the cluster has accepted. Each sets a variable of its own, so their order is of no
// concern.
type variableChange struct {
	pair string // NAME=value
	span
	restarts bool
}

// changeEnv sets a variable, in one case of three with --no-restart.
func changeEnv(r *run, f fault) (string, func(), error) {
	name, value := fmt.Sprint("FAULT_", f.seed), "is-set"
	change := variableChange{pair: name + "=" + value, span: span{from: time.Now()}, restarts: f.seed%3 != 0}
	r.noteCanary("env", f)
	err := r.operate(f, func(ctx context.Context, n *node) error {
		_, err := n.deployer.ChangeEnv(ctx, api.EnvChange{
			Set: map[string]string{name: value}, NoRestart: !change.restarts,
		})
		return err
	})
	if err != nil {
		return "", nil, err
	}
	change.to = time.Now()
	r.did("env")
	r.worker.mu.Lock()
	defer r.worker.mu.Unlock()
	r.worker.variables = append(r.worker.variables, change)
	return fmt.Sprintf("%s is set; with a restart: %v", name, change.restarts), func() {}, nil
}

// judgeVariables checks that a process has each change from before its start, and that a change with a restart has
// replaced all older processes in the end. A node may learn of a change a moment later than the operator, or much later
// during a fault. A child inherits the variables of its manager. The caller holds w.mu.
func (w *workerBooks) judgeVariables() {
	for _, change := range w.variables {
		for _, s := range w.starts {
			if slices.Contains(s.Variables, change.pair) || w.r.restoreMayUndo(change.span) {
				continue
			}
			isLater := s.Parent == nil && s.launched.After(change.to.Add(moment))
			if isLater && !w.r.mayLoseNode(span{change.from, s.launched}) {
				w.r.violate("the worker's process%s starts at %.1fs without %s, which was set at %.1fs",
					describePart(s.Process), w.r.since(s.launched), change.pair, w.r.since(change.to))
			} else if change.restarts && s.Alive() {
				w.r.violate("the worker's process%s of %.1fs wasn't restarted for %s, which was set at %.1fs",
					describePart(s.Process), w.r.since(s.launched), change.pair, w.r.since(change.to))
			}
		}
	}
}
