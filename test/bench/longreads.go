//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// longReads compares what each key costs in a read of 100,000 keys and in a read of 1,000.
func (g *goals) longReads(ctx context.Context) error {
	const few, many, rounds, most = 1_000, 100_000, 5, 1.5
	p := benchBot(0, "scans")
	p.nodes = 1
	c, err := newCluster(ctx, p, pingOptions())
	if err != nil {
		return err
	}
	defer c.close()
	commands := []string{"!fill few 0"}
	for thousand := range many / few {
		commands = append(commands, fmt.Sprint("!fill many ", thousand))
	}
	ways := []struct{ command, title string }{
		{"handler", "KV.Range"}, {"store", "Store.Range"}, {"timers", "TimerHandle.Pending"},
	}
	// Both sizes read as many keys in all, and take turns.
	for _, way := range ways {
		for range rounds {
			commands = append(commands, fmt.Sprintf("!%s many %d", way.command, many))
			for range many / few {
				commands = append(commands, fmt.Sprintf("!%s few %d", way.command, few))
			}
		}
	}
	for _, command := range append(commands, "!report spent 0") {
		if _, err := c.sim.Say(sim.Say{Content: command}); err != nil {
			return err
		}
	}
	var report struct{ Value map[string]float64 }
	hasReported := func() bool {
		c.get(c.nodes[0], "/v1/kv/spent", &report)
		return report.Value != nil
	}
	if err := c.until(ctx, 3*time.Minute, hasReported); err != nil {
		return fmt.Errorf("the bot hasn't run all commands: %w\n%s", err, c.logs())
	}
	spent := report.Value
	for _, way := range ways {
		ofFew := spent[way.command+"/few"] / (rounds * many)
		ofMany := spent[way.command+"/many"] / (rounds * many)
		g.add(goal{
			what: "CPU for each key of " + way.title + ": of 100,000, and of 1,000",
			ours: fmt.Sprintf("%.0f, %.0f ns", ofMany, ofFew), compared: fmt.Sprintf("%.2f times", ofMany/ofFew),
			aim: fmt.Sprint(most, " times"), met: ofMany <= most*ofFew,
		})
	}
	return nil
}
