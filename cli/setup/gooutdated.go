package setup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/operator/errs"
)

// This file lets a bot in Go be changed without some of its hosts. The cluster is told which nodes are outdated, and
// gives those no work when they are back.

// hasMajority reports whether that many hosts can run the cluster without the others.
func (f *facts) hasMajority(hosts int) bool { return 2*hosts > len(f.machines) }

// checkHosts refuses a change unless a majority of the hosts is reached.
func (b *GoBot) checkHosts() error {
	f := b.r.found
	if reached := len(f.reached()); !f.hasMajority(reached) {
		return f.withoutMajority(reached, f.missingHost())
	}
	for _, m := range f.machinesThat(func(m *machine) bool { return m.err != nil }) {
		b.r.printf("note: this goes on without %s: %s\n", m.host, m.err.Error())
	}
	return nil
}

func (f *facts) withoutMajority(reached int, cause error) error {
	err := fmt.Errorf("%w; only %d of %d hosts are left, which is no majority", cause, reached, len(f.machines))
	return errs.WithHint(err, "bring a host back, and run the command again. For hosts that are lost for good, "+
		"`botnode setup --remove HOST` says what to do")
}

// leaveOut goes on without a host that was lost during the rolling restart.
func (g *rolling) leaveOut(lost *goNode) error {
	cause := fmt.Errorf("%w: ssh doesn't reach %s", errs.ErrUnreachable, lost.host)
	rest := g.nodesThat(func(n *goNode) bool { return n != lost })
	if !g.found.hasMajority(len(rest)) {
		return g.found.withoutMajority(len(rest), cause)
	}
	g.printf("note: this goes on without %s: %s\n", lost.host, cause.Error())
	lost.err = cause
	g.nodes = rest
	return nil
}

// runs reports whether the node's last process was started with a target's build and variables.
func (n *goNode) runs(t *goTarget) bool {
	c := n.running()
	return c.Version == t.Build.Name && maps.Equal(c.Settings, t.settings)
}

// markOutdated tells the cluster which nodes don't run the target. All nodes that are reached have to be steady.
// isAbsentOutdated decides for the others, which can't be asked.
func (g *rolling) markOutdated(ctx context.Context, isAbsentOutdated func(api.Node) bool) error {
	via := g.nodes[0]
	for _, member := range via.status.Nodes {
		isOutdated := isAbsentOutdated(member)
		n := g.first(func(n *goNode) bool { return n.id == member.ID })
		if n != nil {
			isOutdated = !n.runs(g.target)
		}
		if err := g.setOutdated(ctx, via, member, isOutdated); err != nil {
			return fmt.Errorf("tell the cluster whether the node %s is outdated: %w", member.ID, err)
		}
	}
	return nil
}

func (g *rolling) setOutdated(ctx context.Context, via *goNode, member api.Node, isOutdated bool) error {
	if isOutdated && !member.Outdated {
		g.printf("note: the node %s runs no handlers until you run `botnode restart` with its host back\n", member.ID)
	}
	if isOutdated == member.Outdated {
		return nil
	}
	return try(ctx, startWait, func(ctx context.Context) error {
		return g.client(via.machine).MarkOutdated(ctx, member.ID, isOutdated)
	})
}

// planUpToDate ends the marks of the members, which all have the same build and variables after the earlier steps.
func (p *planner) planUpToDate() {
	for _, m := range p.wanted() {
		isItsMark := func(n api.Node) bool { return n.ID == m.id && n.Outdated }
		if p.cluster != nil && slices.ContainsFunc(p.cluster.status.Nodes, isItsMark) {
			p.add(step{action: markUpToDate, on: m}, "let the node on %s run handlers again", m.host)
		}
	}
}

func (r *run) markUpToDate(ctx context.Context, s step) error {
	return try(ctx, startWait, func(ctx context.Context) error {
		return r.client(s.via).MarkOutdated(ctx, s.on.id, false)
	})
}
