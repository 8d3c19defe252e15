//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"
)

// usage is what a node has used since its start.
type usage struct {
	at                time.Time
	events, snapshots float64
	cpu               time.Duration
	// device is the disk's count of bytes. dirtied is the process's write_bytes, and entries are those of the log.
	device, dirtied, entries float64
}

// cycles prints the CPU time and the writes of one node for each event, from the end of one snapshot to the end of the
// next. A span of a fixed length has more or fewer snapshots by chance.
func cycles(ctx context.Context, t *table, load traffic, count int) error {
	world := ordinaryWorld()
	world.TrimOnHeartbeat = true // see scale
	c, err := side{name: oneNode, bin: botBinary}.warmed(ctx, world)
	if err != nil {
		return err
	}
	defer c.close()
	loading, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = c.send(loading, load, time.Duration(count+1)*longestLoad) // it is ended early
	}()
	defer func() {
		stop()
		<-ended
	}()
	last := c.usage()
	for i := range count + 1 {
		now, err := c.afterNextSnapshot(ctx, last)
		if err != nil {
			return err
		}
		what := fmt.Sprint("cycle ", i)
		if i == 0 {
			what = "until the first snapshot under the load"
		}
		events := now.events - last.events
		t.add(what, "", "%.0f events in %.0f s, each with %.0f µs of CPU and %.0f B to the device; "+
			"%.0f B of entries, %.0f B by write_bytes",
			events, now.at.Sub(last.at).Seconds(), float64((now.cpu-last.cpu).Microseconds())/events,
			(now.device-last.device)/events, (now.entries-last.entries)/events, (now.dirtied-last.dirtied)/events)
		last = now
	}
	return nil
}

func (c *cluster) afterNextSnapshot(ctx context.Context, last usage) (usage, error) {
	for time.Since(last.at) < longestLoad {
		if err := pause(ctx, time.Second); err != nil {
			return usage{}, err
		}
		if snapshotsOf(c.nodes[0].metrics()) > last.snapshots {
			return c.usage(), nil
		}
	}
	return usage{}, errors.New("the node has taken no snapshot; give -rates a higher rate")
}

func snapshotsOf(m metrics) float64 { return m.sum("botnode_snapshot_seconds_count", "") }

func (c *cluster) usage() usage {
	syscall.Sync() // or the device counts these bytes later
	node := c.nodes[0]
	m := node.metrics()
	now := usage{
		at: time.Now(), snapshots: snapshotsOf(m), cpu: cpuOf(node.PID()), device: float64(diskWrites(c.dir)),
		dirtied: float64(node.counter("io", "write_bytes")), entries: m.sum("botnode_log_bytes_total", ""),
	}
	// A busy machine sends fewer events than the load's rate.
	for _, shard := range c.status(node).Shards {
		now.events += float64(shard.Seq)
	}
	return now
}
