//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/botnode/botnode/discord/sim"
)

// writes measures what a node writes to the disk for a message that is answered. The nodes share the
// disk, so what it writes without messages is taken away, and the rest is divided by their number.
func writes(ctx context.Context, t *table, bin string) error {
	c, err := newCluster(ctx, stock(bin, "ping"), pingOptions())
	if err != nil {
		return err
	}
	defer c.close()
	const span, rate = 15 * time.Second, 100
	load := sim.Load{Kind: "ping", Rate: rate, Seconds: warmUp.Seconds()}
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	before, err := diskWrites(c.dir)
	if err != nil {
		return err
	}
	select {
	case <-time.After(span):
	case <-ctx.Done():
		return ctx.Err()
	}
	between, err := diskWrites(c.dir)
	if err != nil {
		return err
	}
	load.Seconds = span.Seconds()
	if err := c.sim.RunLoad(ctx, load); err != nil {
		return err
	}
	after, err := diskWrites(c.dir)
	if err != nil {
		return err
	}
	pings := load.Rate * load.Seconds * float64(len(c.nodes))
	t.of(ours, "").add("written to disk for an answered ping, a node, at 100 a second", "2 KB", "%.1f KB in %.1f writes",
		float64(after.bytes-2*between.bytes+before.bytes)/pings/1000, float64(after.count-2*between.count+before.count)/pings)
	return nil
}

// disk is what a disk has written since the machine's start.
type disk struct{ count, bytes int64 }

// diskWrites reads the counters of the disk that has a folder (kernel documentation, block/stat). Those
// of a process count pages that it has changed, not what was written of them.
func diskWrites(dir string) (disk, error) {
	var st syscall.Stat_t
	if err := syscall.Stat(dir, &st); err != nil {
		return disk{}, err
	}
	major, minor := st.Dev>>8&0xfff, st.Dev&0xff|st.Dev>>12&0xfff00
	b, err := os.ReadFile(fmt.Sprintf("/sys/dev/block/%d:%d/stat", major, minor))
	if err != nil {
		return disk{}, fmt.Errorf("%s isn't on a disk that counts: %w", dir, err)
	}
	f := strings.Fields(string(b))
	if len(f) < 7 {
		return disk{}, fmt.Errorf("unknown counters: %q", b)
	}
	count, _ := strconv.ParseInt(f[4], 10, 64)
	sectors, _ := strconv.ParseInt(f[6], 10, 64)
	return disk{count: count, bytes: sectors * 512}, nil
}
