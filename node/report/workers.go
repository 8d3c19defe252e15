package report

import (
	"context"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// watchWorkers looks at the bots' workers until ctx ends, so that the status knows when they served and crashed.
func (c *Cluster) watchWorkers(ctx context.Context) {
	pause.Every(ctx, time.Second, func(time.Time) {
		live := c.State.CaughtUp()
		c.State.View(func(s *fsm.State) {
			for _, name := range s.BotNames() {
				c.workers.Observe(s, s.Bot(name), time.Now(), live)
			}
		})
	})
}
