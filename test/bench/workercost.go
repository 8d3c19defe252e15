//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"
)

// workerGoals is the table of what a cluster costs a discord.js worker, with this checkout and with the last release.
type workerGoals struct{ rows [][]string }

func (g *workerGoals) add(what, now, released, aim string, isMet bool) {
	g.rows = append(g.rows, []string{what, now, released, aim, metCell(isMet)})
}

func (g *workerGoals) print(to io.Writer) {
	markdown(to, []string{"a discord.js worker", "this version", "last release", "goal", "met"}, g.rows)
}

// cpu measures the nodes and their worker together, against the same bot alone.
func (g *workerGoals) cpu(ctx context.Context, d time.Duration) error {
	released, err := buildLastRelease(ctx)
	if err != nil {
		return err
	}
	// A machine's speed drifts, so the control has its turn in the middle.
	control := side{name: string(discordJS)}
	costs := map[side]map[traffic]cost{}
	for _, s := range []side{
		{name: oneWithWorker, bin: released}, {name: oneWithWorker, bin: stockBinary}, control,
		{name: withWorker, bin: stockBinary}, {name: withWorker, bin: released},
	} {
		if costs[s], err = s.settledCosts(ctx, d); err != nil {
			return fmt.Errorf("%v: %w", s, err)
		}
	}
	for _, row := range []struct {
		side, title string
		traffic     traffic
		most        float64
	}{
		{oneWithWorker, "one node", calm, 1.5},
		{oneWithWorker, "one node", busy, 1.6},
		{withWorker, "three nodes", calm, 2.6},
		{withWorker, "three nodes", busy, 2.4},
	} {
		alone := costs[control][row.traffic].cpu
		cell := func(c cost) string {
			return fmt.Sprintf("%.2f (%.1f + %s)", c.cpu/alone, 100*(c.cpu-c.worker), percent(c.worker))
		}
		now := costs[side{name: row.side, bin: stockBinary}][row.traffic]
		before := costs[side{name: row.side, bin: released}][row.traffic]
		what := fmt.Sprintf("CPU of %s and the bot, %v, against %s alone", row.title, row.traffic, percent(alone))
		g.add(what, cell(now), cell(before), fmt.Sprint(row.most), now.cpu/alone <= row.most)
	}
	return nil
}

// settledCosts starts a side, and measures the traffic that has goals.
func (s side) settledCosts(ctx context.Context, d time.Duration) (map[traffic]cost, error) {
	const gathering = 5 * time.Second // after the warm-up, until the shards and the leader are at the worker's node
	c, err := s.warmed(ctx, ordinaryWorld())
	if err != nil {
		return nil, err
	}
	defer c.close()
	if err := c.send(ctx, calm, gathering); err != nil {
		return nil, err
	}
	costs := map[traffic]cost{}
	for _, t := range []traffic{calm, busy} {
		if costs[t], err = c.medianCostOf(ctx, t, d, 3); err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "  %-18v %-7v %v\n", s, t, costs[t])
	}
	return costs, nil
}
