//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"
)

// The traffic that goals are set for.
var (
	idle = traffic{}
	calm = traffic{rate: 200}
	busy = traffic{rate: 2000}
)

// tableTraffic is all that the table has.
var tableTraffic = []traffic{idle, {rate: 50}, calm, busy, {rate: 2000, presences: true}}

// figures is what was measured of one side.
type figures struct {
	costs map[traffic]cost
	answers
	undelayed waits // for the answer to a message, with event_delay=off; of three nodes only
}

// turns are the sides in the order of their measurement. discord.js is between those that are compared with it. The
// libraries in Go enter no ratio, and share a turn to save time.
var turns = [][]string{
	{threeNodes}, {string(discordJS)}, {oneNode}, {oneWithWorker}, {withWorker}, {"discordgo", "disgo"},
}

// ordinary measures the CPU time and the answers of each side, and what three nodes write.
func (g *goals) ordinary(ctx context.Context, d time.Duration) (failed error) {
	for _, turn := range turns {
		results := make([]*figures, len(turn))
		errs := make([]error, len(turn))
		var wg sync.WaitGroup
		for i, name := range turn {
			s := side{name: name}
			if name == threeNodes || name == oneNode {
				s.bin = botBinary
			}
			if named(peers, name) {
				wg.Go(func() { results[i], errs[i] = s.measure(ctx, d) })
			}
		}
		wg.Wait()
		for i, name := range turn {
			switch {
			case errors.Is(errs[i], errMissing):
				fmt.Fprintf(os.Stderr, "  %s is skipped: %v\n", name, errs[i])
			case errs[i] != nil:
				failed = errors.Join(failed, fmt.Errorf("%s: %w", name, errs[i]))
			case results[i] != nil:
				g.sides[name] = results[i]
			}
		}
	}
	g.addCPU(threeNodes, "three nodes", map[traffic]float64{calm: 1.8, busy: 1.5})
	g.addCPU(oneNode, "one node", map[traffic]float64{calm: 0.9, busy: 0.9})
	g.addCPU(withWorker, "three nodes and a discord.js worker", nil) // workerGoals has the goals of these two
	g.addCPU(oneWithWorker, "one node and its discord.js worker", nil)
	g.addSwitches(threeNodes, "three nodes")
	g.addSwitches(withWorker, "three nodes with a worker")
	g.addDisk()
	g.addAnswers()
	return failed
}

func (s side) measure(ctx context.Context, d time.Duration) (*figures, error) {
	c, err := s.warmed(ctx, ordinaryWorld())
	if err != nil {
		return nil, err
	}
	defer c.close()
	f := &figures{costs: map[traffic]cost{}}
	// Idleness isn't first: for some seconds after shards have got their owners, the leader plans more often.
	for _, t := range slices.Concat(tableTraffic[1:2], tableTraffic[:1], tableTraffic[2:]) {
		rounds := 1
		if t == calm || t == busy {
			rounds = 3
		}
		if f.costs[t], err = c.medianCostOf(ctx, t, d, rounds); err != nil {
			return nil, fmt.Errorf("%v: %w", t, err)
		}
		fmt.Fprintf(os.Stderr, "  %-10v %-22v %v\n", s, t, f.costs[t])
	}
	if s.name == oneNode || s.name == oneWithWorker {
		return f, nil
	}
	if f.answers, err = c.answers(ctx, d); err != nil || s.name != threeNodes {
		return f, err
	}
	if err := c.set(ctx, "event_delay=off"); err != nil {
		return nil, err
	}
	f.undelayed, err = c.messageWaits(ctx, d)
	return f, err
}

func percent(share float64) string { return fmt.Sprintf("%.1f %%", 100*share) }

// addCPU adds a side's CPU time for each traffic. most has the goals, as ratios to discord.js.
func (g *goals) addCPU(name, title string, most map[traffic]float64) {
	const mostIdle = 0.03
	f := g.sides[name]
	peer := g.sides[string(discordJS)]
	if f == nil {
		return
	}
	for _, t := range tableTraffic {
		used := f.costs[t]
		row := goal{what: fmt.Sprintf("CPU of %s, %v", title, t), ours: percent(used.cpu)}
		row.theirs = g.ofLibraries(func(f *figures) string { return percent(f.costs[t].cpu) })
		if name == withWorker || name == oneWithWorker {
			row.ours = percent(used.cpu-used.worker) + " + " + percent(used.worker) + " = " + percent(used.cpu)
		}
		switch {
		case t == idle && name == threeNodes:
			row.aim = fmt.Sprintf("%.0f %%", 100*mostIdle)
			row.met = used.cpu <= mostIdle
		case t != idle && peer != nil:
			ratio := used.cpu / peer.costs[t].cpu
			row.compared = fmt.Sprintf("%.2f", ratio)
			if most[t] > 0 {
				row.aim = fmt.Sprintf("%.1f", most[t])
				row.met = ratio <= most[t]
			}
		}
		g.add(row)
	}
}

// addSwitches adds the context switches of a side's nodes, and the kernel's share of their CPU time.
func (g *goals) addSwitches(name, title string) {
	const mostIdle = 200
	f := g.sides[name]
	if f == nil {
		return
	}
	for _, t := range []traffic{idle, calm, busy} {
		used := f.costs[t]
		row := goal{
			what: fmt.Sprintf("context switches of %s, %v", title, t),
			ours: fmt.Sprintf("%.0f/s; %.0f %% of their CPU in the kernel", used.switches, 100*used.kernelShare()),
		}
		if t == idle {
			row.aim = fmt.Sprint(mostIdle, "/s")
			row.met = used.switches <= mostIdle
		}
		g.add(row)
	}
}

func (g *goals) addDisk() {
	const mostCalm = 0.2e6
	f := g.sides[threeNodes]
	if f == nil {
		return
	}
	for _, t := range tableTraffic[1:] {
		used := f.costs[t]
		row := goal{
			what: fmt.Sprintf("written to a node's disk, %v", t),
			ours: fmt.Sprintf("%.2f MB/s, %.0f syncs/s", used.disk/1e6, used.syncs),
		}
		if used.disk == 0 {
			row.ours = fmt.Sprintf("%.0f syncs/s; the device counts no bytes", used.syncs)
		} else if t == calm {
			row.aim = fmt.Sprintf("%.1f MB/s", mostCalm/1e6)
			row.met = used.disk <= mostCalm
		}
		g.add(row)
	}
}

// handlers measures what a further handler of messages adds to the CPU time of three nodes.
func (g *goals) handlers(ctx context.Context, d time.Duration) error {
	const (
		further  = 40
		messages = 0.45 // of the events
		most     = 10.0 // microseconds
	)
	with, err := side{name: threeNodes, bin: botBinary, further: further}.costOf(ctx, busy, d)
	if err != nil {
		return err
	}
	var without cost
	if f := g.sides[threeNodes]; f != nil {
		without = f.costs[busy]
	} else if without, err = (side{name: threeNodes, bin: botBinary}).costOf(ctx, busy, d); err != nil {
		return err
	}
	each := (with.cpu - without.cpu) * 1e6 / (further * messages * float64(busy.rate))
	if each <= 0 {
		return fmt.Errorf("%d more handlers took no more CPU time: the machine is too busy to tell", further)
	}
	g.add(goal{
		what: "CPU of each further typed handler of a message", ours: fmt.Sprintf("%.1f us", each),
		aim: fmt.Sprintf("%.0f us", most), met: each <= most,
	})
	return nil
}

// costOf starts a side to measure one traffic.
func (s side) costOf(ctx context.Context, t traffic, d time.Duration) (cost, error) {
	c, err := s.warmed(ctx, ordinaryWorld())
	if err != nil {
		return cost{}, err
	}
	defer c.close()
	return c.costOf(ctx, t, d)
}
