//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"time"
)

// restore measures `botnode backup restore` at one node of a bot ten times as large, beside the last release.
func (g *goals) restore(ctx context.Context) error {
	const most = 0.5
	released, err := buildLastRelease(ctx)
	if err != nil {
		return err
	}
	before, err := timeRestore(ctx, released)
	if err != nil {
		return fmt.Errorf("the last release: %w", err)
	}
	// Without --backup-dir, the last release saves no present state either.
	now, err := timeRestore(ctx, stockBinary, "--no-save")
	if err != nil {
		return err
	}
	add := func(what string, now, before time.Duration) {
		ratio := now.Seconds() / before.Seconds()
		g.add(goal{
			what: what, ours: fmt.Sprintf("%.1f s", now.Seconds()),
			compared: fmt.Sprintf("%.2f times the last release's %.1f s", ratio, before.Seconds()),
			aim:      fmt.Sprint(most, " times"), met: ratio <= most,
		})
	}
	add(fmt.Sprintf("backup restore with %d guilds", 10*worldGuilds), now.took, before.took)
	add("its CPU time, of the command and the node", now.cpu, before.cpu)
	return nil
}

// timeRestore saves a backup with a stock binary, and returns what its restore takes.
func timeRestore(ctx context.Context, bin string, flags ...string) (spent, error) {
	p := stock(bin, "ping")
	p.nodes = 1
	c, err := newCluster(ctx, p, tenfoldWorld())
	if err != nil {
		return spent{}, err
	}
	defer c.close()
	if err := c.until(ctx, longestLoad, func() bool { return c.caughtUp(c.nodes[0]) }); err != nil {
		return spent{}, err
	}
	file := filepath.Join(c.dir, "backup")
	if _, err := c.command(ctx, "backup", "save", file); err != nil {
		return spent{}, err
	}
	members := c.nodes[0].members()
	cpuBefore := c.cpu() + cpuOfEndedChildren()
	begun := time.Now()
	// With --hold no new session sends the guilds again meanwhile.
	words := append([]string{"backup", "restore", "--yes", "--hold", file}, flags...)
	if _, err := c.command(ctx, words...); err != nil {
		return spent{}, err
	}
	used := spent{took: time.Since(begun), cpu: c.cpu() + cpuOfEndedChildren() - cpuBefore}
	if c.nodes[0].members() != members {
		return spent{}, errors.New("the restored cache has other members than the saved one")
	}
	return used, nil
}

// cpuOfEndedChildren returns the CPU time of all commands that the bench has waited for.
func cpuOfEndedChildren() time.Duration {
	var used syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &used) // the arguments are valid
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}
