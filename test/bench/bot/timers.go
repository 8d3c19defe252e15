package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode"
)

// timers answers "!ping N", and sets timers for "!later COUNT WAIT": one a millisecond from then
// on. Each counts how late it was.
func timers() *botnode.Bot {
	b := botnode.New()
	later := botnode.NewTimer(b, "later", func(c *botnode.Context, _ int) error {
		return c.KV().Add(fmt.Sprintf("late/%d", c.Now().Sub(c.Scheduled()).Milliseconds()), 1)
	})
	botnode.On(b, "talk", func(c *botnode.Context, e gateway.EventMessageCreate) error {
		if n, ok := strings.CutPrefix(e.Content, "!ping "); ok {
			return c.Reply("pong " + n)
		}
		var count int
		var wait string
		if n, _ := fmt.Sscanf(e.Content, "!later %d %s", &count, &wait); n != 2 {
			return nil
		}
		d, err := time.ParseDuration(wait)
		if err != nil {
			return err
		}
		for i := range count {
			if err := later.After(c, d+time.Duration(i)*time.Millisecond, i); err != nil {
				return err
			}
		}
		return nil
	})
	return b
}
