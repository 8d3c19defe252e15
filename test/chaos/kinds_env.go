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
	name, value := fmt.Sprint("FAULT_", f.n), fmt.Sprint("value-", f.seed)
	change := variableChange{pair: name + "=" + value, span: span{from: time.Now()}, restarts: f.seed%3 != 0}
	r.noteMoment("env", f)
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

// lacks reports whether a process lacks a change that no restore may have undone.
func (w *workerBooks) lacks(s *workerStart, change variableChange) bool {
	return !slices.Contains(s.Variables, change.pair) && !w.r.restoreMayUndo(change.span)
}

// allHaveVariables returns an error while a process lives that a change has yet to restart.
func (w *workerBooks) allHaveVariables() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, change := range w.variables {
		for _, s := range w.starts {
			if change.restarts && s.Alive() && w.lacks(s, change) {
				return fmt.Errorf("the worker's process%s runs without %s", describePart(s.Process), change.pair)
			}
		}
	}
	return nil
}

// judgeVariables checks that each process which a supervisor has started after a change has that change. Its node may
// have learned of the change a moment later than the operator, or much later during a fault. The caller holds w.mu.
func (w *workerBooks) judgeVariables() {
	for _, change := range w.variables {
		for _, s := range w.starts {
			isLater := s.Parent == nil && s.launched.After(change.to.Add(moment))
			if isLater && w.lacks(s, change) && !w.r.mayLoseNode(span{change.from, s.launched}) {
				w.r.violate("the worker's process%s starts at %.1fs without %s, which was set at %.1fs",
					describePart(s.Process), w.r.since(s.launched), change.pair, w.r.since(change.to))
			}
		}
	}
}
