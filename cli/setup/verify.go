package setup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/errs"
)

// calmWait is how long verify waits for the problems of a cluster that has just changed to pass.
const calmWait = 10 * time.Second

// verify waits for the bot and for its spare nodes, and shows what the cluster still complains of.
func (r *run) verify(ctx context.Context, s step) error {
	client := r.client(s.via)
	if err := r.awaitSpares(ctx, s.via); err != nil {
		return err
	}
	var st api.Status
	err := try(ctx, workerWait, func(ctx context.Context) (err error) {
		if st, err = client.Status(ctx, false); err != nil {
			return err
		}
		return notRunning(&st)
	})
	if err == nil {
		err = r.awaitSpares(ctx, s.via) // a node that had just joined may have begun its install only now
	}
	for _, p := range lastingProblems(ctx, client, &st) {
		r.printf("note: %s\n  %s\n", p.Message, p.Hint)
	}
	if err != nil {
		return errs.WithHint(err, "`botnode status` and `botnode logs` say why")
	}
	if len(st.Nodes) > 1 {
		r.noteBlockedUDP(ctx, client)
	}
	for _, b := range st.Bots {
		if b.Worker != nil && b.Worker.Node != "" {
			r.printf("the bot runs on %s\n", b.Worker.Node)
		}
	}
	return errors.Join(unfitSpares(&st), r.verifyCommand(ctx, client))
}

// noteBlockedUDP names the nodes that don't reach all others by UDP. The look has only tried TCP.
func (r *run) noteBlockedUDP(ctx context.Context, client *api.Client) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	nodes, _ := client.Examine(ctx) // `botnode doctor` checks the same
	for _, n := range nodes {
		if n.Error == "" && len(n.Gossips) < len(n.Linked) {
			r.printf("note: %s doesn't reach all others by UDP; open port %s for UDP too\n", n.ID, clusterPort)
		}
	}
}

// lastingProblems reads the status into st until it has no problem, or calmWait is over. A cluster of fewer than three
// nodes is the user's choice, of which the plan has told.
func lastingProblems(ctx context.Context, client *api.Client, st *api.Status) (problems []api.Problem) {
	_ = try(ctx, calmWait, func(ctx context.Context) error { // the caller shows the problems that are left
		now, err := client.Status(ctx, false)
		if err != nil {
			return err
		}
		*st = now
		problems = slices.DeleteFunc(now.Problems, func(p api.Problem) bool { return p.Code == "few_voters" })
		if len(problems) > 0 {
			return errs.ErrNotHealthy
		}
		return nil
	})
	return problems
}

// notRunning returns an error unless the bot runs, or somebody has told it not to.
func notRunning(st *api.Status) error {
	unsettled := []string{api.WorkerStarting, api.WorkerReplacing, api.WorkerDown, api.WorkerWaiting}
	isSettled := func(b api.Bot) bool { return b.Worker != nil && !slices.Contains(unsettled, b.Worker.State) }
	if st.BotsHeld != "" || slices.ContainsFunc(st.Bots, isSettled) {
		return nil
	}
	return fmt.Errorf("%w: the bot doesn't run", errs.ErrNotHealthy)
}

// unfitSpares returns an error for each node that has failed to install the bot.
func unfitSpares(st *api.Status) (err error) {
	for _, b := range st.Bots {
		if b.Worker == nil {
			continue
		}
		for _, c := range b.Worker.Copies {
			if c.Obstacle == api.WorkerInstallFailed {
				failure := fmt.Errorf("%w: the node %s can't take over: %s", errs.ErrNotHealthy, c.Node, c.ObstacleWhy)
				err = errors.Join(err, failure)
			}
		}
	}
	return err
}
