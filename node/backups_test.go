package node_test

import (
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
)

// TestNoDailyBackupHasAnEventOf30Days: an event leaves the state so early that the last backup with it is removed by
// day 30. Package backupfile tests how long that backup stays.
func TestNoDailyBackupHasAnEventOf30Days(t *testing.T) {
	const day = 24 * time.Hour
	// A backup stays until the next hourly one, and a follower looks once in an hour.
	const lastSafeAge = 30*day - backupfile.KeptDays*day - 2*time.Hour
	for name, c := range map[string]struct {
		daily    bool
		retainMS int64
		age      time.Duration
		expires  bool
	}{
		"daily":             {true, 0, lastSafeAge - time.Hour, true},
		"daily, too early":  {true, 0, 20 * day, false},
		"not daily":         {false, 0, 27 * day, false},
		"the owner's value": {true, fsm.DefaultRetainMS, 27 * day, false},
	} {
		simtest.Sub(t, name, func(t *testing.T) {
			dir := simtest.Dir(t)
			l, ctx := tuned(t, "", func(_ string, o *node.Options) {
				o.Backup = backup.Schedule{Dir: dir, Every: time.Hour, Keep: 48, Daily: c.daily}
				o.Bots[0].Seed.RetainMS = c.retainMS
			}, "joe")
			say(t, ctx, l, "old")
			n := l.Node("joe")
			e := n.Eraser()
			e.Reached = func() (time.Time, bool) { return time.Now().Add(c.age), true }
			e.Expire(ctx)
			must(t, n.Await(ctx, func(s *fsm.State) bool { return !s.Bot("default").Expiring() }))
			n.View(func(s *fsm.State) {
				if has := s.Bot("default").Holdings().HasBefore(time.Now().UnixMilli() + 1); has == c.expires {
					t.Errorf("after %v the state has events: %v", c.age, has)
				}
			})
		})
	}
}
