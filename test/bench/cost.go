//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// traffic is a blend of events at a rate.
type traffic struct {
	rate      int
	presences bool // nine of ten events are presences
}

func (t traffic) String() string {
	if t == idle {
		return "idle"
	}
	if t.presences {
		return fmt.Sprintf("%d/s with presences", t.rate)
	}
	return fmt.Sprintf("%d/s", t.rate)
}

// load is the traffic for a time.
func (t traffic) load(d time.Duration) sim.Load {
	l := sim.Load{Kind: "blend", Rate: float64(t.rate), Seconds: d.Seconds()}
	if t.presences {
		l.Presences = 90
	}
	return l
}

// send returns when the time is over.
func (c *cluster) send(ctx context.Context, t traffic, d time.Duration) error {
	if t.rate == 0 {
		return pause(ctx, d)
	}
	return errors.Join(c.sim.RunLoad(ctx, t.load(d)), ctx.Err())
}

// cost is what a cluster uses: since its start, or in a second.
type cost struct {
	cpu, worker float64   // seconds, of all its processes and of the worker among them
	each        []float64 // seconds of each node
	kernel      float64   // the seconds that the nodes have spent in the kernel
	switches    float64   // context switches of all nodes
	memory      float64   // resident bytes of the mean node, without its worker; not per second
	// These are the mean of a node.
	disk, logged   float64 // bytes: by the device's count, and of the log's entries
	syncs, entries float64

	median, p99, slowest float64 // of the answers, in milliseconds
	library              bool    // it has no log
}

func (c cost) String() string {
	text := fmt.Sprintf("CPU %5.1f %%", 100*c.cpu)
	if c.library {
		return text
	}
	var parts []string
	for _, node := range c.each {
		parts = append(parts, fmt.Sprintf("%.1f", 100*node))
	}
	if c.worker > 0 {
		parts = append(parts, fmt.Sprintf("worker %.1f", 100*c.worker))
	}
	return fmt.Sprintf("%s (%s); %.0f switches/s, kernel %.0f %%; a node: %.0f MB, %.3f MB/s to the device, "+
		"%.3f of entries; %.0f syncs/s, %.0f entries/s; slowest answer %.0f ms", text, strings.Join(parts, " + "),
		c.switches, 100*c.kernelShare(), c.memory/1e6, c.disk/1e6, c.logged/1e6, c.syncs, c.entries, c.slowest)
}

// kernelShare returns how much of the nodes' own time is the kernel's. Linux samples that, so it needs a long run.
func (c cost) kernelShare() float64 {
	return min(c.kernel/(c.cpu-c.worker), 1)
}

// readCPU notes the CPU time used so far.
func (c *cluster) readCPU(into *cost) {
	for _, p := range c.nodes {
		own := cpuOf(p.PID()).Seconds()
		below := cpuBelow(p.PID()).Seconds()
		into.cpu += own + below
		into.worker += below
		into.each = append(into.each, own)
		into.kernel += p.kernelTime().Seconds()
		into.switches += float64(p.switches())
		into.memory += float64(p.rss()) / float64(len(c.nodes))
	}
}

// readDisk notes what was written so far. Asking a node costs it CPU time.
func (c *cluster) readDisk(into *cost) {
	if c.library {
		return
	}
	nodes := float64(len(c.nodes))
	into.disk = float64(diskWrites(c.dir)) / nodes
	for _, p := range c.nodes {
		m := p.metrics()
		into.logged += m.sum("botnode_log_bytes_total", "") / nodes
		into.syncs += m.sum("botnode_log_append_seconds_count", "") / nodes
		into.entries += m.sum("botnode_log_entries_total", "") / nodes
	}
}

// since returns what was used in a second since an earlier reading.
func (c cost) since(before cost, d time.Duration) cost {
	rate := func(now, then float64) float64 { return (now - then) / d.Seconds() }
	out := cost{
		cpu: rate(c.cpu, before.cpu), worker: rate(c.worker, before.worker), disk: rate(c.disk, before.disk),
		logged: rate(c.logged, before.logged), syncs: rate(c.syncs, before.syncs),
		entries: rate(c.entries, before.entries), kernel: rate(c.kernel, before.kernel),
		switches: rate(c.switches, before.switches), memory: c.memory,
	}
	for i := range c.each {
		out.each = append(out.each, rate(c.each[i], before.each[i]))
	}
	return out
}

// costOf sends traffic for a time, and returns what the cluster used in a second of it.
func (c *cluster) costOf(ctx context.Context, t traffic, d time.Duration) (cost, error) {
	var before, after cost
	syscall.Sync() // or the device counts what was written earlier
	c.readDisk(&before)
	c.readCPU(&before)
	begun := time.Now()
	if err := c.send(ctx, t, d); err != nil {
		return cost{}, err
	}
	took := time.Since(begun)
	// A bot that has fallen behind is charged for catching up.
	if err := c.allAnswered(ctx); err != nil {
		return cost{}, err
	}
	c.readCPU(&after)
	c.readDisk(&after)
	used := after.since(before, took)
	used.library = c.library
	answers := c.sim.Ledger().SummarySince(begun)
	used.median = answers.P50MS
	used.p99 = answers.P99MS
	used.slowest = answers.MaxMS
	return used, nil
}

// medianCostOf measures several rounds, and returns the one with the median CPU time. A single round may include a full
// garbage collection or a snapshot, which triples the figure of one side.
func (c *cluster) medianCostOf(ctx context.Context, t traffic, d time.Duration, rounds int) (cost, error) {
	all := make([]cost, rounds)
	for i := range all {
		used, err := c.costOf(ctx, t, d)
		if err != nil {
			return cost{}, err
		}
		all[i] = used
	}
	slices.SortFunc(all, func(a, b cost) int { return cmp.Compare(a.cpu, b.cpu) })
	return all[rounds/2], nil
}

// profiles is the folder for the nodes' CPU profiles, or "".
var profiles string

// profile sends traffic for a time, and saves a CPU profile of each node.
func (c *cluster) profile(ctx context.Context, name string, t traffic, d time.Duration) error {
	if err := os.MkdirAll(profiles, 0o750); err != nil {
		return err
	}
	leader := c.leader()
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, p := range c.nodes {
		role := "follower"
		if p == leader {
			role = "leader"
		}
		file := strings.NewReplacer(" ", "-", "/s", "").Replace(fmt.Sprintf("%s %v %s %s", name, t, p.id, role))
		wg.Go(func() {
			path := fmt.Sprintf("/v1/debug/pprof/profile?seconds=%.0f", d.Seconds())
			data, err := p.ask(d+time.Minute, http.MethodGet, path, "")
			errs[i] = errors.Join(err, os.WriteFile(filepath.Join(profiles, file+".pprof"), data, 0o600))
		})
	}
	err := c.send(ctx, t, d)
	wg.Wait()
	return errors.Join(append(errs, err)...)
}
