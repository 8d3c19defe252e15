package node_test

import (
	"context"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/crontab"
	"github.com/botnode/botnode/internal/testkit/labtest"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/backup"
	"github.com/botnode/botnode/node/lab"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/shard/protocol"
)

// succeeding handlers do nothing.
type succeeding struct{}

func (succeeding) Handle(context.Context, shard.Delivery) shard.Outcome { return shard.Outcome{} }
func (succeeding) Policy(string) shard.HandlerPolicy                    { return shard.HandlerPolicy{} }

// TestWhatTheConsoleShowsOfACluster: its name, bot, backups and schedules. A node's counts are in its file after a
// restart, and at another node after its death.
func TestWhatTheConsoleShowsOfACluster(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		leapDay, err := crontab.Parse("0 8 29 2 *")
		must(t, err)
		backups := simtest.Dir(t)
		l, ctx := labtest.Settled(t, lab.Options{
			Discord: sim.Options{Latency: -1}, Dir: simtest.Dir(t),
			Program: func(string) node.Program {
				return node.Program{
					Handlers: succeeding{}, Interests: []fsm.Interest{{Type: fsm.EventTick,
						Handlers: []string{"leap"}}},
					Schedules: []protocol.Schedule{{Name: "leap", Spec: "0 8 29 2 *", Due: leapDay.Latest}},
				}
			},
			Tune: func(id string, o *node.Options) {
				if id == "joe" {
					o.ClusterName, o.Backup = "staging", backup.Schedule{Dir: backups, Every: time.Hour}
				}
			},
		}, "joe")
		wait.Until(t, "the schedule has begun", func() (begun bool) {
			must(t, l.View(func(b *fsm.Bot) { _, begun = b.LastTick("leap") }))
			return begun
		})
		s := l.Node("joe").Admin().History.Schedules("default")[0]
		next := time.UnixMilli(s.NextMS).UTC()
		if s.LastMS != 0 || next.Format("01-02 15:04:05.000") != "02-29 08:00:00.000" ||
			next.Year() > time.Now().Year()+4 {
			t.Errorf("%+v: next at %s", s, next)
		}

		counted := func(id string) func() bool {
			return func() bool {
				return len(l.Node(id).Admin().History.Series(ctx, "default", "leap", time.Hour).Handlers) == 1
			}
		}
		must(t, l.RunSchedule(ctx, "leap"))
		wait.Until(t, "the run is counted", counted("joe"))
		must(t, l.Stop(ctx, "joe"))
		must(t, l.Restart(ctx, "joe"))
		wait.Until(t, "the count is back after a restart", counted("joe"))

		must(t, l.Add(ctx, "mike"))
		wait.Until(t, "another node has the count", counted("mike"))
		wait.Until(t, "another node tells the name, the bot and the backups", func() bool {
			st, err := l.Node("mike").Status(ctx)
			return err == nil && st.ClusterName == "staging" && len(st.Bots) == 1 && st.Bots[0].UserName != "" &&
				len(st.Nodes) == 2 && st.Nodes[0].Backups != nil && st.Nodes[1].Backups == nil
		})
		l.Kill("joe")
		if !counted("mike")() {
			t.Error("the count has gone with its node")
		}
	})
}
