//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	testgoal "github.com/botnode/botnode/internal/testkit/goal"
)

// ownCPU compares the CPU time of three nodes, without their worker, with that of the last release.
func (g *goals) ownCPU(ctx context.Context, d time.Duration) error {
	for _, kind := range []struct {
		side, title, bin string
		buildReleased    func(context.Context) (string, error)
	}{
		{threeNodes, "with a Go bot", botBinary, buildBotOfLastRelease},
		{withWorker, "beside a worker", stockBinary, buildLastRelease},
	} {
		if !named(peers, kind.side) {
			continue
		}
		released, err := kind.buildReleased(ctx)
		if err != nil {
			return err
		}
		now := side{name: kind.side, bin: kind.bin}
		if err := g.compareOwnCPU(ctx, kind.title, now, side{name: kind.side, bin: released}, d); err != nil {
			return err
		}
	}
	return nil
}

// compareOwnCPU measures the clusters of both versions at the same time, since a machine's speed drifts.
func (g *goals) compareOwnCPU(ctx context.Context, title string, now, released side, d time.Duration) error {
	const rounds, most = 5, 0.8
	var clusters []*cluster
	for _, s := range []side{now, released} {
		c, err := s.warmed(ctx, ordinaryWorld())
		if err != nil {
			return fmt.Errorf("%v: %w", s, err)
		}
		defer c.close() // both are needed until the end
		clusters = append(clusters, c)
	}
	for _, t := range []traffic{calm, idle} {
		var samples [2][]float64
		for range rounds {
			var measuring sync.WaitGroup
			var failures [2]error
			for i, c := range clusters {
				measuring.Go(func() {
					var used cost
					used, failures[i] = c.costOf(ctx, t, d)
					samples[i] = append(samples[i], used.cpu-used.worker)
				})
			}
			measuring.Wait()
			if err := errors.Join(failures[:]...); err != nil {
				return err
			}
		}
		current := testgoal.Median(samples[0])
		before := testgoal.Median(samples[1])
		g.add(goal{
			what: fmt.Sprintf("CPU of three nodes %s, %v", title, t), ours: percent(current),
			compared: fmt.Sprintf("%.2f times the last release's %s", current/before, percent(before)),
			aim:      fmt.Sprint(most, " times"), met: current <= most*before,
		})
	}
	return nil
}
