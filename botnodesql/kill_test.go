//go:build linux

package botnodesql_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
)

// At each point the node that runs the handler is killed. The first one is also the leader.
func TestNodeDiesAtEachPoint(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		reached := make(chan chan struct{}, 1) // has what lets the first run at a point end
		var points sync.Map
		tb := start(t, d, 3, func(bot *botnode.Bot, db *botnodesql.DB) {
			ticketBot(bot, db, func(ctx context.Context, point string) error {
				if _, again := points.LoadOrStore(point, true); again {
					return nil
				}
				killed := make(chan struct{})
				reached <- killed
				select {
				case <-killed:
				case <-ctx.Done():
				}
				return errors.New("killed")
			})
		})
		for _, way := range [][]string{pointsOfOnce, pointsOfAfterCommit} {
			for i, point := range way {
				runner := tb.Owner(0)
				said := tb.Say(point)
				tb.Wait("a handler is at "+point, func() bool { return len(reached) > 0 })
				tb.Kill(runner)
				close(<-reached)
				said.Expect(fmt.Sprintf("%d:%s", i+1, point))
				tb.Restart(runner)
				tb.Settle()
			}
		}
		d.wantTickets(afterDeaths)
	})
}
