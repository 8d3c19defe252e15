//go:build unix

package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
)

// clocksJump says that the bot can shift its own clock on this system.
const clocksJump = runtime.GOOS == "linux" && runtime.GOARCH == "amd64"

const year = 365 * 24 * time.Hour

// shifts are the amounts by which a clock jumps. A year is beyond the life of certificates, too.
var shifts = []time.Duration{year, year, -year, 40 * 24 * time.Hour, time.Hour, -time.Hour, 5 * second}

// shift makes the wall clock of a node's processes wrong by d.
func (c *cluster) shift(n *node, d time.Duration) {
	if err := os.WriteFile(n.clock, strconv.AppendInt(nil, int64(d/second), 10), 0o600); err != nil {
		c.r.violate("%v", err)
	}
}

// jump makes one node's clock wrong. Only one such fault runs at a time, since the cluster believes a majority of wrong
// clocks.
func jump(who chooser) func(*run, fault) (string, func(), error) {
	return func(r *run, f fault) (string, func(), error) {
		if !r.clocks.TryLock() {
			return "", nil, fmt.Errorf("%w: another clock is wrong", errSkipped)
		}
		n, err := who.held(r, f)
		if err != nil {
			r.clocks.Unlock()
			return "", nil, err
		}
		return r.jumpClocks([]*node{n}, f)
	}
}

// jumpAll makes all clocks wrong at once, as one answer of a faulty time server does.
func jumpAll(r *run, f fault) (string, func(), error) {
	if !r.clocks.TryLock() {
		return "", nil, fmt.Errorf("%w: another clock is wrong", errSkipped)
	}
	return r.jumpClocks(r.holdAll(), f)
}

// jumpClocks shifts the clocks of held nodes, and unlocks their holds at the fault's end.
func (r *run) jumpClocks(held []*node, f fault) (string, func(), error) {
	by := shifts[f.seed%uint64(len(shifts))]
	var ids []string
	for _, n := range held {
		r.cluster.shift(n, by)
		ids = append(ids, n.ID)
	}
	return fmt.Sprintf("the clocks of %v jump by %v", ids, by), func() {
		defer r.clocks.Unlock()
		for _, n := range held {
			r.cluster.shift(n, 0)
			n.hold.Unlock()
		}
	}, nil
}

// clockPrefix begins the keys by which the bot shows its timekeeping.
const clockPrefix = "clock/"

// keepsTime returns nil if the bot's schedule has just run, and its distant timer and key are still waiting.
func (r *run) keepsTime(ctx context.Context) error {
	if !r.o.keepsTime() {
		return nil
	}
	items, err := r.cluster.nodes[0].client.KVList(ctx, clockPrefix)
	if err != nil {
		return err
	}
	found := map[string]api.KVItem{}
	for _, it := range items {
		found[it.Key] = it
	}
	beat, _ := strconv.ParseInt(string(found["clock/beat"].Value), 10, 64) // 0 until the first run
	if _, fired := found["clock/fired"]; fired {
		return errors.New("a timer of 30 days has fired")
	}
	if age := time.Since(time.Unix(beat, 0)); age < 0 || age > 3*second {
		return fmt.Errorf("a schedule of every second last ran for %v", time.Unix(beat, 0))
	}
	if _, kept := found["clock/kept"]; !kept {
		return errors.New("a key of 30 days has expired")
	}
	return nil
}
