package testbot

import (
	"strconv"
	"time"

	"github.com/botnode/botnode"
)

// ClockFile names the variable with the path of a file that says by how many seconds this process's wall clock is off.
const ClockFile = "TALLYBOT_CLOCK"

// distant is a time that no test reaches by a right clock.
const distant = 30 * 24 * time.Hour

// keepTime gives the bot what a wrong clock would damage: a schedule, a distant timer and a key that expires late.
func keepTime(b *botnode.Bot, patience botnode.Option) {
	timer := botnode.NewTimer(b, "distant", func(c *botnode.Context, _ bool) error {
		return c.KV().Put("clock/fired", []byte("1"))
	}, patience)
	b.Every("beat", time.Second, func(c *botnode.Context) error {
		first, err := c.KV().PutIfAbsent("clock/begun", []byte("1"))
		if err == nil && first {
			err = c.KV().PutFor("clock/kept", []byte("1"), distant)
		}
		if err == nil && first {
			err = timer.After(c, distant, true)
		}
		if err != nil {
			return err
		}
		return c.KV().Put("clock/beat", strconv.AppendInt(nil, c.Scheduled().Unix(), 10))
	}, patience)
}
