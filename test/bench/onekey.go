//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

const (
	// answerWindow is how long Discord waits for the answer to a command.
	answerWindow = 3 * time.Second
	// uncontestedRounds is how often each version's uncontested writes are measured, in turns.
	uncontestedRounds = 5
	// mostUncontestedRatio allows for the noise between two clusters of the same version.
	mostUncontestedRatio = 1.05
)

// keyGoals is the table of commands that all write one key.
type keyGoals struct{ rows [][]string }

func (g *keyGoals) add(cells ...string) {
	g.rows = append(g.rows, cells)
	fmt.Fprintln(os.Stderr, " ", strings.Join(cells, " | "))
}

func (g *keyGoals) print(to io.Writer) {
	head := []string{"one key: answers a second; p50, p99", ours, testproc.LastRelease, "`Add`", "goal", "met"}
	markdown(to, head, g.rows)
}

// keyLoad is a stream of one command of test/bench/bot's counters.
type keyLoad struct {
	command string
	shards  int
	rate    float64
	span    time.Duration
}

// keyAnswers is what the users of a keyLoad have seen. A deferral doesn't count as an answer.
type keyAnswers struct {
	perSecond float64   // while the load lasted, without its first second
	waits     []float64 // milliseconds, sorted
	sent      int
	repeated  int // answers whose number another answer has too
}

// keepsUp reports whether every command was answered within answerWindow.
func (a keyAnswers) keepsUp() bool {
	return len(a.waits) == a.sent && a.waits[a.sent-1] <= float64(answerWindow.Milliseconds())
}

func (a keyAnswers) String() string {
	if !a.keepsUp() {
		return fmt.Sprintf("%.0f; falls behind", a.perSecond)
	}
	return fmt.Sprintf("%.0f; %v", a.perSecond, waits{median(a.waits), a.waits[len(a.waits)*99/100]})
}

// contested measures commands that write one key, on nodes that are far apart.
func (g *keyGoals) contested(ctx context.Context, d time.Duration) error {
	released, err := buildBotOfLastRelease(ctx)
	if err != nil {
		return err
	}
	for _, load := range []keyLoad{{shards: 1, rate: 500, span: d}, {shards: 3, rate: 100, span: d}} {
		added, err := load.measure(ctx, botBinary, "add")
		if err != nil {
			return err
		}
		for _, method := range []string{"Increment", "Update"} {
			now, err := load.measure(ctx, botBinary, strings.ToLower(method))
			if err != nil {
				return err
			}
			before, err := load.measure(ctx, released, strings.ToLower(method))
			if err != nil {
				return err
			}
			if now.repeated > 0 {
				return fmt.Errorf("%s: %d users got the number of another", method, now.repeated)
			}
			matchesAdd := !added.keepsUp() && now.perSecond >= added.perSecond
			g.add(fmt.Sprintf("`%s`, nodes 30 ms apart, shards: %d", method, load.shards), now.String(),
				before.String(), added.String(), fmt.Sprintf("keeps up with %.0f, or with `Add`", load.rate),
				metCell(now.keepsUp() || matchesAdd))
		}
	}
	return nil
}

// measure runs the load on a cluster of its own, since a backlog would slow the next measurement.
func (l keyLoad) measure(ctx context.Context, binary, command string) (keyAnswers, error) {
	c, err := newCountingCluster(ctx, binary, l.shards)
	if err != nil {
		return keyAnswers{}, err
	}
	defer c.close()
	c.net.Break(netlab.Fault{From: nodeHosts, To: nodeHosts, Link: netlab.Link{Delay: farRoundTrip / 2}})
	l.command = command
	return c.count(ctx, l)
}

// newCountingCluster starts the bot of counters, and waits until each shard has a node of its own and is warm.
func newCountingCluster(ctx context.Context, binary string, shards int) (*cluster, error) {
	p := benchBot(0, "counters")
	p.bin = binary
	p.apart = true
	c, err := newCluster(ctx, p, commandWorld(shards))
	if err != nil {
		return nil, err
	}
	err = c.until(ctx, time.Minute, func() bool {
		owners := map[string]bool{}
		for _, sh := range c.status(c.nodes[0]).Shards {
			owners[sh.Owner] = true
		}
		return len(owners) == shards && c.healthy() && c.caughtUp(c.nodes[0])
	})
	if err == nil {
		_, err = c.count(ctx, keyLoad{command: "uncontested", rate: 100, span: 2 * time.Second})
	}
	if err != nil {
		err = fmt.Errorf("the bot doesn't get ready: %w\n%s", err, c.logs())
		c.close()
		return nil, err
	}
	return c, nil
}

// count sends a load, and waits for its answers for as long as those are in time.
func (c *cluster) count(ctx context.Context, l keyLoad) (a keyAnswers, err error) {
	led := c.sim.Ledger()
	earlier := len(led.Interactions())
	shownEarlier := len(led.ShownFrom(0))
	begun := time.Now()
	load := sim.Load{Kind: "interaction", Rate: l.rate, Seconds: l.span.Seconds()}
	load.Interact = &sim.Interact{Name: l.command}
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return a, err
	}
	sent := led.Interactions()[earlier:]
	// A load that isn't answered in time shows in the figures.
	_ = c.until(ctx, answerWindow, func() bool { return len(messagesIn(led.ShownFrom(shownEarlier))) >= len(sent) })
	answers := messagesIn(led.ShownFrom(shownEarlier))
	numbers := map[string]bool{}
	a.sent = len(sent)
	for _, command := range sent {
		answer, isAnswered := answers[command.ID]
		if !isAnswered {
			continue
		}
		var message struct{ Content string }
		if err := json.Unmarshal(answer.Data, &message); err != nil {
			return a, err
		}
		numbers[message.Content] = true
		a.waits = append(a.waits, answer.At.Sub(command.At).Seconds()*1000)
		if at := answer.At.Sub(begun); at > time.Second && at <= l.span {
			a.perSecond += 1 / (l.span - time.Second).Seconds()
		}
	}
	slices.Sort(a.waits)
	a.repeated = len(a.waits) - len(numbers)
	return a, ctx.Err()
}

// messagesIn returns the message that each interaction was answered with.
func messagesIn(shown []sim.Shown) map[sim.ID]sim.Shown {
	messages := map[sim.ID]sim.Shown{}
	for _, s := range shown {
		if s.Kind == sim.ShownMessage && s.Interaction != 0 {
			messages[s.Interaction] = s
		}
	}
	return messages
}

// uncontested compares commands that each increment a key of their own with those of the last release. The nodes are
// close together, so that no round trip hides a difference.
func (g *keyGoals) uncontested(ctx context.Context, d time.Duration) error {
	released, err := buildBotOfLastRelease(ctx)
	if err != nil {
		return err
	}
	var clusters [2]*cluster
	for i, binary := range []string{botBinary, released} {
		if clusters[i], err = newCountingCluster(ctx, binary, 1); err != nil {
			return err
		}
		defer clusters[i].close()
	}
	var wait, cpu [2][]float64
	for range uncontestedRounds {
		for i, c := range clusters {
			before := c.cpu()
			a, err := c.count(ctx, keyLoad{command: "uncontested", rate: 100, span: d})
			if err != nil || !a.keepsUp() {
				return fmt.Errorf("uncontested commands: %v: %w", a, cmp.Or(err, errors.New("answered too late")))
			}
			wait[i] = append(wait[i], median(a.waits))
			cpu[i] = append(cpu[i], (c.cpu()-before).Seconds()*1000/float64(a.sent))
		}
	}
	g.addRatio("a key for each command, nodes close together: p50", wait)
	g.addRatio("the same: CPU of a command, three nodes together", cpu)
	return nil
}

// addRatio adds milliseconds of this version and of the last release, with the median of the rounds' ratios.
func (g *keyGoals) addRatio(what string, rounds [2][]float64) {
	var ratios []float64
	for i, now := range rounds[0] {
		ratios = append(ratios, now/rounds[1][i])
	}
	g.add(what, fmt.Sprintf("%.1f ms, %s times", median(rounds[0]), withRange(ratios, 2)),
		fmt.Sprintf("%.1f ms", median(rounds[1])), "", fmt.Sprintf("%.2f times", mostUncontestedRatio),
		metCell(median(ratios) <= mostUncontestedRatio))
}
