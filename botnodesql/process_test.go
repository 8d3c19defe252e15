//go:build linux

package botnodesql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// asBot is the environment variable that makes the test's program processBot.
const asBot = "BOTNODESQL_TEST_BOT"

// processBot is ticketBot in a process that kills itself, once at each point. A file remembers that it has.
func processBot() *botnode.Bot {
	var settings struct{ Driver, Database string }
	bot := botnode.New()
	bot.Settings(&settings)
	db := botnodesql.Open(bot, func(*botnode.Task) (*sql.DB, error) {
		return sql.Open(settings.Driver, settings.Database)
	})
	bot.OnClose(func(t *botnode.Task) error {
		t.Logger().Info("OnClose has run")
		return nil
	})
	ticketBot(bot, db, func(_ context.Context, point string) error {
		if err := os.Mkdir(strings.ReplaceAll(point, "/", "-"), 0o700); errors.Is(err, os.ErrExist) {
			return nil
		}
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	})
	return bot
}

// launch starts processBot as the only node, joe.
func launch(t *testing.T, driver, dsn string) *testcluster.Cluster {
	t.Helper()
	c := testcluster.New(t, testcluster.Real{Dir: t.TempDir()}, sim.Options{
		Guilds: 1, Members: 3, GlobalLimit: -1, NoRouteLimits: true, ReplayBuffer: -1, Latency: -1, AllRights: true,
	})
	self, err := os.Executable()
	c.Must(err)
	c.Program.Path, c.Env = self, []string{asBot + "=1", "APP_DRIVER=" + driver, "APP_DATABASE=" + dsn}
	c.Launch(c.New("joe", "--bootstrap"))
	return c
}

func TestProcessDiesAtEachPoint(t *testing.T) {
	eachDatabase(t, func(t *testing.T, d *database) {
		c := launch(t, d.driver, d.dsn)
		joe := c.Nodes["joe"]
		wait.Until(t, "the bot's session is committed", func() bool { return joe.Proc.Logged("shard is live") })
		var want []string
		toldAndStored := func(row string) {
			want = append(want, row)
			wait.Until(t, row+" is told and stored", func() bool {
				return len(c.Visible(row)) > 0 && strings.Contains(d.tickets(), row)
			})
		}
		for _, way := range [][]string{pointsOfOnce, pointsOfAfterCommit} {
			for i, point := range way {
				c.Say(0, point)
				if code := c.WaitExit("joe"); code != -1 {
					t.Fatalf("%s: the process ended with %d, want SIGKILL", point, code)
				}
				c.Launch(joe)
				toldAndStored(fmt.Sprintf("%d:%s", i+1, point))
			}
		}
		// A guild's transactions keep their order, so the last one's repeat is done when this one is stored.
		c.Say(0, "last")
		toldAndStored("4:last")
		d.wantTickets(afterDeaths + " 4:last")
		says := func(p sim.Posted, content string) bool { return p.Content == content }
		if got := c.Visible(""); !slices.EqualFunc(got, want, says) {
			t.Errorf("the bot said %+v, want %q", got, want)
		}
		c.Term("joe")
		if n := strings.Count(joe.Proc.Log(), "OnClose has run"); n != 1 {
			t.Errorf("OnClose has run %d times", n)
		}
	})
}

func TestProcessEndsIfItCantOpen(t *testing.T) {
	t.Parallel()
	const address = "postgres://bot:swordfish@db/bot"
	c := launch(t, address, address) // in the driver's place, so that the error quotes it
	const want = `OnOpen failed: botnodesql: opening the database: sql: unknown driver "postgres://bot:[hidden]@db/bot"`
	joe := c.Nodes["joe"].Proc
	if code := c.WaitExit("joe"); code != 1 || !joe.Logged(want) || joe.Logged("swordfish") {
		t.Errorf("exit code %d, want 1 and %q, and never the password", code, want)
	}
	if sessions := c.Sim.LiveSessions(); len(sessions) > 0 || joe.Logged("OnClose has run") {
		t.Errorf("the bot has begun %d sessions, or has run OnClose", len(sessions))
	}
}
