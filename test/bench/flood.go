//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	// floodRate is twice the commands a second that a node with one thread can run, since each computes for 5 ms.
	floodRate = 400
	calmRate  = 2
	// afterFlood is for how long the calm guild goes on.
	afterFlood = 20 * time.Second
	// An answer within promptAnswer is prompt, and all are to be so from longestRecovery after the flood.
	promptAnswer    = time.Second
	longestRecovery = 10 * time.Second
)

// flood measures the commands of a calm guild while another guild of its shard sends more than the node can run. A
// deferral doesn't count as an answer.
func (g *goals) flood(ctx context.Context, d time.Duration) error {
	p := benchBot(0, "counters")
	p.env = append(p.env, "GOMAXPROCS=1")
	c, err := newCommandCluster(ctx, p, 1)
	if err != nil {
		return err
	}
	defer c.close()
	floodingGuild := c.sim.GuildIDs()[0]
	calmGuild := c.sim.GuildIDs()[1]
	others := c.sim.StartLoad(commandsOf("compute", calmGuild, calmRate, d+afterFlood))
	err = c.sim.RunLoad(ctx, commandsOf("compute", floodingGuild, floodRate, d))
	ended := time.Now()
	if err := errors.Join(err, pause(ctx, afterFlood+answerWindow), others.Stop()); err != nil {
		return err
	}
	var sent, inTime, carried int
	var recovery time.Duration
	answers := messagesIn(c.sim.Ledger().ShownFrom(0))
	for _, command := range c.sim.Ledger().Interactions() {
		if command.Name != "compute" {
			continue
		}
		answer, isAnswered := answers[command.ID]
		if command.Guild == floodingGuild {
			if isAnswered {
				carried++
			}
			continue
		}
		if !isAnswered || answer.At.Sub(command.At) > promptAnswer {
			recovery = max(recovery, command.At.Sub(ended))
		}
		if command.At.Before(ended) {
			sent++
			if isAnswered && answer.At.Sub(command.At) <= answerWindow {
				inTime++
			}
		}
	}
	g.add(goal{
		what: "one guild floods its node: a calm guild's answers within 3 s", ours: fmt.Sprint(inTime, " of ", sent),
		compared: fmt.Sprintf("the flood: %.0f answers a second, of %d", float64(carried)/d.Seconds(), floodRate),
		aim:      fmt.Sprint(leastInTime, " %"), met: sent > 0 && 100*inTime >= leastInTime*sent,
	})
	g.add(goal{
		what: "the same: until its answers are prompt again", ours: fmt.Sprintf("%.1f s", recovery.Seconds()),
		aim: fmt.Sprintf("%.0f s", longestRecovery.Seconds()), met: recovery <= longestRecovery,
	})
	return nil
}
