//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
)

// Of the run with timers.
const (
	manyTimers = 1_000_000
	atOnce     = 10_000 // due within a second
	eachSets   = 1_000  // by one message
)

// timers measures what a million timers cost that are due far ahead. It also measures how much ten thousand timers that
// are due within one second delay other work.
func timers(ctx context.Context, t *table) error {
	c, err := newCluster(ctx, benchBot(0, "timers"), pingOptions())
	if err != nil {
		return err
	}
	defer c.close()
	node := c.nodes[1]
	if err := c.pings(ctx, t.of(ours, ", no timers")); err != nil {
		return err
	}
	if err := c.setTimers(ctx, atOnce, 8*time.Second); err != nil {
		return err
	}
	if err := c.pings(ctx, t.of(ours, ", ten thousand timers in one of the ten seconds")); err != nil {
		return err
	}
	allFired := func() bool { return c.timers() == 0 && c.status(node).Bots[0].Unacked == 0 }
	if err := c.until(ctx, time.Minute, allFired); err != nil {
		return fmt.Errorf("timers that haven't run: %w", err)
	}
	late, err := c.lateness(node)
	if err != nil {
		return err
	}
	t.add("ten thousand timers in one second: from the due time to the function", "", "%s", late)
	memory := node.settled(ctx)
	size := node.snapshot()
	if err := c.setTimers(ctx, manyTimers, 100*time.Hour); err != nil {
		return err
	}
	t.add("a million timers far ahead: resident memory of a node", "", "%.0f MB; %.0f MB without",
		float64(node.settled(ctx))/1e6, float64(memory)/1e6)
	t.add("a million timers far ahead: a snapshot", "", "%.1f MB; %.1f MB without",
		float64(node.snapshot())/1e6, float64(size)/1e6)
	return c.pings(ctx, t.of(ours, ", a million timers far ahead"))
}

// pings measures the answers to 200 pings a second.
func (c *cluster) pings(ctx context.Context, t column) error {
	if err := c.sim.RunLoad(ctx, sim.Load{Kind: "ping", Rate: 200, Seconds: warmUp.Seconds()}); err != nil {
		return err
	}
	w, err := c.pingWaits(ctx, sim.Load{Kind: "ping", Rate: 200, Seconds: 10})
	t.add("ping to answer at 200/s: p50, p99", "", "%v", w)
	return err
}

// setTimers has handlers set timers, and waits until they are.
func (c *cluster) setTimers(ctx context.Context, n int, wait time.Duration) error {
	for range n / eachSets {
		if _, err := c.sim.Say(sim.Say{Content: fmt.Sprintf("!later %d %v", eachSets, wait)}); err != nil {
			return err
		}
	}
	return c.until(ctx, 10*time.Minute, func() bool { return c.timers() >= n })
}

// timers returns how many timers wait.
func (c *cluster) timers() int {
	var st struct {
		Bots []struct {
			Timers struct{ Waiting int }
		}
	}
	c.get(c.nodes[1], "/v1/status", &st)
	if len(st.Bots) == 0 {
		return 0
	}
	return st.Bots[0].Timers.Waiting
}

// lateness describes how late the functions began, as they have counted it in the store.
func (c *cluster) lateness(p *proc) (string, error) {
	var keys []api.KVItem
	c.get(p, "/v1/kv?prefix=late/&limit=10000", &keys)
	var all []int
	for _, k := range keys {
		ms, err := strconv.Atoi(strings.TrimPrefix(k.Key, "late/"))
		n, err2 := strconv.Atoi(string(k.Value))
		if err := errors.Join(err, err2); err != nil {
			return "", err
		}
		all = append(all, slices.Repeat([]int{ms}, n)...)
	}
	if len(all) != atOnce {
		return "", fmt.Errorf("%d timers have run, want %d", len(all), atOnce)
	}
	slices.Sort(all)
	return fmt.Sprintf("p50 %d ms, p99 %d ms, max %d ms", all[len(all)/2], all[len(all)*99/100], all[len(all)-1]), nil
}

// snapshot returns the size of a node's snapshot.
func (p *proc) snapshot() int64 {
	res, err := http.Get("http://" + p.http + "/v1/snapshot")
	if err != nil {
		return 0
	}
	defer func() { _ = res.Body.Close() }()
	n, _ := io.Copy(io.Discard, res.Body)
	return n
}
