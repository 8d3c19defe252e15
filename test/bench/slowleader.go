//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/disklab"
)

const (
	// sickSync is what each sync of a sick disk takes. The commands count from sickSettles after it has begun.
	sickSync    = 500 * time.Millisecond
	sickSettles = 5 * time.Second
	// leastInTime is the goal for the commands that are acknowledged in time, in percent.
	leastInTime = 95
)

// slowDisk measures the commands of a bot whose leader's disk has become slow, beside those of the last release.
func (g *goals) slowDisk(ctx context.Context) error {
	released, err := buildBotOfLastRelease(ctx)
	if err != nil {
		return err
	}
	now, err := commandsWithSlowLeader(ctx, botBinary)
	if err != nil {
		return err
	}
	before, err := commandsWithSlowLeader(ctx, released)
	if err != nil {
		return fmt.Errorf("the last release: %w", err)
	}
	g.add(goal{
		what:     "syncs of 0.5 s on the leader: commands in time; p50, p99",
		ours:     fmt.Sprintf("%d of %d; %v", now.Acked, now.Sent, waits{now.P50MS, now.P99MS}),
		compared: fmt.Sprintf("the last release: %d of %d", before.Acked, before.Sent),
		aim:      fmt.Sprint(leastInTime, " %"),
		met:      now.Sent > 0 && 100*now.Acked >= leastInTime*now.Sent,
	})
	return nil
}

// commandsWithSlowLeader has users run ten commands a second among calm traffic, and counts those of ten seconds.
func commandsWithSlowLeader(ctx context.Context, bin string) (s sim.InteractionSummary, err error) {
	c, err := side{name: threeNodes, bin: bin}.warmed(ctx, deathWorld())
	if err != nil {
		return s, err
	}
	defer c.close()
	heal, err := disklab.DelaySyncs(c.leader().PID(), sickSync)
	if err != nil {
		return s, fmt.Errorf("strace is %w: %w", errMissing, err)
	}
	defer heal()
	settled := time.Now().Add(sickSettles)
	others := c.sim.StartLoad(calm.load(0))
	commands := sim.Load{
		Kind: "interaction", Rate: 10, Seconds: sickSettles.Seconds() + 10, Interact: &sim.Interact{Name: "hello"},
	}
	// Discord accepts no answer after 3 s.
	err = errors.Join(c.sim.RunLoad(ctx, commands), pause(ctx, 3*time.Second), others.Stop())
	return c.sim.Ledger().SummarySince(settled).Interactions, err
}
