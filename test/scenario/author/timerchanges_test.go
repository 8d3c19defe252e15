package author

import (
	"bytes"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestTimersWhileTheBotGrows: they ring while their shard gives its guilds away, each once.
func TestTimersWhileTheBotGrows(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, alarms, setup{nodes: 3})
		const timers = 1000
		c.sayf("set 0 %d %d 15", timers, c.Now().Add(500*time.Millisecond).UnixMilli())
		owner, err := c.Owner(0)
		must(t, err)
		_, err = c.Node(owner).Admin().Sessions.Reshard(c.ctx, "default", api.ReshardRequest{To: 2})
		must(t, err)
		wait.Until(t, "the bot has grown", func() bool {
			return read(c, func(b *fsm.Bot) bool { return b.Layout == 2 && b.Next == 0 })
		})
		must(t, c.Advance(c.ctx, 10*time.Second))
		c.judgeTimers(timers)
	})
}

// TestTimersOfABackup ring again after it was restored, and are counted once in the store, which
// is that of the backup, too.
func TestTimersOfABackup(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		c := start(t, alarms, setup{nodes: 3})
		const timers = 100
		c.sayf("set 0 %d %d 1000", timers, c.Now().Add(time.Hour).UnixMilli())
		c.settle()
		c.Skip(time.Hour + timers/2*time.Second) // half of them are on their way
		backups := c.Node("joe").Admin().Backups
		var file bytes.Buffer
		must(t, backups.SaveSnapshot(c.ctx, &file))
		c.Skip(time.Hour)
		c.judgeTimers(timers)
		_, err := backups.RestoreSnapshot(c.ctx, &file, api.RestoreOptions{ClusterID: c.Node("joe").ClusterID()})
		must(t, err)
		c.judgeTimers(timers)
	})
}
