package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/operator/errs"
)

// trialFile has the record that a node runs while it isn't yet known to work. recordFile then has what to put back.
const trialFile = "trial.json"

// change tries a target on one node after the other. It accepts the target when all run it, and otherwise puts back
// what they had.
func (b *GoBot) change(ctx context.Context, target goTarget) error {
	r := b.r
	target.Serial = r.found.nextSerial()
	target.keepFormer(r.found.usedVariables())
	trial := newRolling(r)
	trial.target = &target
	trial.isTrial = true
	trial.watchTime = b.Watch
	if err := trial.prepare(ctx); err != nil {
		return err
	}
	err := trial.try(ctx)
	if errors.Is(err, ErrStart) || errors.Is(err, ErrCrash) || errors.Is(err, ErrFailing) {
		return trial.putBack(ctx, err)
	}
	if err == nil {
		err = r.accept(ctx, &target)
	}
	if errors.Is(ctx.Err(), context.Canceled) && err != nil { // Ctrl-C prints no error
		r.printf("note: only some nodes may have this change; run the same command again to finish it\n")
	}
	if err != nil {
		return withRetryHint(err)
	}
	r.printf("%s run build %s\n", trial.describeNodes(), target.Build.Name)
	r.noteStrandedTimers(ctx, trial.nodes[0].machine)
	if trial.nodes[0].status.RulesHeld {
		r.printf("note: this build has a newer botnode. The data keeps its old format, so that you can roll back, " +
			"until you run `botnode upgrade finalize`\n")
	}
	return nil
}

// try brings the target to all nodes. If it is to be watched, that is done on one node first, and then on all.
func (g *rolling) try(ctx context.Context) error {
	if g.watchTime <= 0 {
		return g.reachAll(ctx)
	}
	if err := g.tryOnOneNode(ctx); err != nil {
		return err
	}
	if err := g.reachAll(ctx); err != nil {
		return err
	}
	g.printf("watching it for %s\n", g.watchTime)
	if err := g.watch(ctx, g.watchTime); err != nil {
		return err
	}
	return g.reachAll(ctx) // a host may have been lost meanwhile
}

// reachAll returns when all nodes run the trial's target, or are marked as outdated.
func (g *rolling) reachAll(ctx context.Context) error {
	if err := g.restartAll(ctx); err != nil {
		return err
	}
	if g.membersBefore == nil {
		g.membersBefore = g.nodes[0].status.Nodes
	}
	return g.markOutdated(ctx, func(absent api.Node) bool {
		return absent.Outdated || !g.target.isOnlyRestart
	})
}

func (g *rolling) describeNodes() string {
	if len(g.nodes) == len(g.found.machines) {
		return "all nodes"
	}
	return fmt.Sprintf("%d of %d nodes", len(g.nodes), len(g.found.machines))
}

// prepare completes the target, and sends its binaries. It restarts nothing.
func (g *rolling) prepare(ctx context.Context) error {
	hosts := g.found.machines
	target := g.target
	if err := g.observeAll(ctx); err != nil {
		return err
	}
	for _, n := range g.nodes {
		if n.isReady && n.status.Rules < fsm.OldestRules {
			err := fmt.Errorf("%w: the cluster's data format is rules version %d, and this botnode needs at least %d",
				errs.ErrRefused, n.status.Rules, fsm.OldestRules)
			return errs.WithHint(err, "first deploy the bot with botnode 0.5, and run `botnode upgrade finalize`")
		}
		// A build with a newer botnode would otherwise change the data's format, which the previous build can't read.
		target.holdRules = max(target.holdRules, n.status.Rules)
		for _, member := range n.status.Nodes {
			if n.isReady && !slices.ContainsFunc(hosts, func(m *machine) bool { return m.id == member.ID }) {
				err := fmt.Errorf("%w: this computer doesn't know the host of the node %s", errs.ErrRefused, member.ID)
				return errs.WithHint(err, "name all hosts in `botnode setup HOST...`")
			}
		}
	}
	tried := g.found.interrupted()
	if tried != nil && (tried.Version != target.Build.Name || !maps.Equal(tried.Settings, target.settings)) {
		g.printf("note: this undoes an unfinished deploy, rollback or change of variables\n")
	}
	if len(hosts) < 3 {
		g.printf("note: with fewer than three machines, the bot pauses during each restart\n")
	}
	accepted := g.found.accepted()
	for _, m := range g.found.reached() {
		needed := []*record{target.recordFor(m)}
		// A host that has missed the last change lacks the build that a failure would put back.
		if before := accepted.recordFor(m); g.found.anyHostHas(before.Go.sum()) {
			needed = append(needed, before)
		}
		for _, c := range needed {
			if err := g.sendBuild(ctx, m, c); err != nil {
				return err
			}
		}
	}
	return nil
}

// putBack gives the accepted target to the nodes that have tried another, and returns the trial's failure.
func (g *rolling) putBack(ctx context.Context, failure error) error {
	before := g.found.accepted()
	before.Serial = g.target.Serial - 1 // see nextSerial
	before.holdRules = g.target.holdRules
	before.keepFormer(g.found.usedVariables())
	undo := &rolling{run: g.run, nodes: g.nodes, target: &before}
	if g.failed != nil {
		output := cmp.Or(g.showLastOutput(ctx, g.failed, g.target.settings), failure.Error())
		undo.lastOutput = map[*machine]string{g.failed.machine: output + "\n"}
	}
	g.printf("putting build %s back\n", before.Build.Name)
	for _, n := range g.nodes {
		n.isDue = n.trial != nil
	}
	err := undo.restartAll(ctx)
	if err == nil {
		err = undo.markOutdated(ctx, g.isOutdatedAfterFailure)
	}
	if err != nil {
		err = fmt.Errorf("%w; going back to build %s has failed too: %w", failure, before.Build.Name, err)
		return errs.WithHint(err, hintStatus)
	}
	return errs.WithHint(failure,
		undo.describeNodes()+" run build "+before.Build.Name+" again, with the variables that they had")
}

// isOutdatedAfterFailure reports whether a node that isn't reached lacks what the others have got back.
func (g *rolling) isOutdatedAfterFailure(absent api.Node) bool {
	wasLostOnTrial := slices.ContainsFunc(g.found.machines, func(m *machine) bool {
		return m.id == absent.ID && m.trial != nil
	})
	if i := slices.IndexFunc(g.membersBefore, func(n api.Node) bool { return n.ID == absent.ID }); i >= 0 {
		absent = g.membersBefore[i]
	}
	return wasLostOnTrial || absent.Outdated
}

// accept ends the trial on all hosts. This computer keeps the variables too, for a restore.
func (r *run) accept(ctx context.Context, target *goTarget) error {
	for _, m := range r.found.reached() {
		c := target.recordFor(m)
		err := ssh.Run(ctx, m.host, ssh.Script{
			Text: m.script("owner", "accept"), Args: []string{c.Bot, sumOf(c.files()[recordFile])}, Root: true,
		})
		if err != nil {
			return err
		}
		m.record = c
		m.trial = nil
	}
	r.secrets.NodeSettings = target.settings
	return r.secrets.Save()
}
