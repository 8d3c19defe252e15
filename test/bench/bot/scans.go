package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

// scans has three commands. "!fill PREFIX N" writes the Nth thousand of keys and timers with a prefix. "!WAY PREFIX N"
// reads all of them in one way, expects N, and counts the process's CPU time. "!report KEY 0" stores those times.
func scans() *botnode.Bot {
	b := botnode.New()
	later := botnode.NewTimer(b, "later", func(*botnode.Context, int) error { return nil })
	store := b.Store(context.Background())
	ways := map[string]func(c *botnode.Context, prefix string) (int, error){
		"handler": func(c *botnode.Context, prefix string) (n int, _ error) {
			for range c.KV().Range(botnode.Range{Prefix: prefix}) {
				n++
			}
			return n, nil
		},
		"store": func(_ *botnode.Context, prefix string) (int, error) {
			items, err := store.Range(botnode.Range{Prefix: prefix})
			return len(items), err
		},
		"timers": func(_ *botnode.Context, prefix string) (int, error) {
			pending, err := later.Pending(store, prefix)
			return len(pending), err
		},
	}
	total := map[string]time.Duration{} // the commands come in one channel, and so one at a time
	botnode.On(b, "scan", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		var way, prefix string
		var n int
		if _, err := fmt.Sscanf(e.Content, "!%s %s %d", &way, &prefix, &n); err != nil {
			return err
		}
		switch way {
		case "fill":
			return fill(c, later, prefix, n)
		case "report":
			return botnode.Put(c.KV(), prefix, total)
		}
		before := cpuTime()
		found, err := ways[way](c, prefix)
		spent := cpuTime() - before
		if err != nil || found != n {
			return errors.Join(err, fmt.Errorf("found %d, want %d", found, n))
		}
		total[way+"/"+prefix] += spent
		return nil
	})
	return b
}

func fill(c *botnode.Context, later botnode.TimerHandle[int], prefix string, thousand int) error {
	for i := range 1000 {
		key := fmt.Sprintf("%s/%03d%03d", prefix, thousand, i)
		if err := errors.Join(c.KV().Put(key, value), later.After(c, time.Hour, i, botnode.TimerKey(key))); err != nil {
			return err
		}
	}
	return nil
}
