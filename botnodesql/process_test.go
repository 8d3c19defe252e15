//go:build linux

package botnodesql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testproc"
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

// machine runs processBot as a single node.
type machine struct {
	t       *testing.T
	discord *sim.Server
	o       testproc.Options
	proc    *testproc.Proc
}

func newMachine(t *testing.T, driver, dsn string) *machine {
	t.Helper()
	discord := sim.New(sim.Options{
		Guilds: 1, Members: 3, GlobalLimit: -1, NoRouteLimits: true, ReplayBuffer: -1, Latency: -1, AllRights: true,
	})
	if err := discord.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { discord.Close() })
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	m := &machine{t: t, discord: discord, o: testproc.Options{
		Path: self, Dir: dir, Log: filepath.Join(dir, "log"),
		Args: []string{
			"start", "--bootstrap", "--id", "joe", "--data-dir", "data", "--discord-api", discord.APIURL(),
			"--cluster-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0",
		},
		Env: []string{asBot + "=1", "BOTNODE_TOKEN=" + discord.Token(), "APP_DRIVER=" + driver, "APP_DATABASE=" + dsn},
	}}
	m.start()
	t.Cleanup(func() {
		m.proc.Close()
		if t.Failed() {
			t.Log(m.proc.Log())
		}
	})
	return m
}

func (m *machine) start() {
	m.t.Helper()
	proc, err := testproc.Start(m.o)
	if err != nil {
		m.t.Fatal(err)
	}
	m.proc = proc
}

// exitCode waits for the end of the process. A signal gives -1.
func (m *machine) exitCode() int {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	code, err := m.proc.Wait(ctx)
	if err != nil {
		m.t.Fatal(err)
	}
	return code
}

func (m *machine) until(what string, cond func() bool) {
	m.t.Helper()
	testproc.Poll(m.t, what, patience, 10*time.Millisecond, func() error {
		if !cond() {
			return errors.New("not yet")
		}
		return nil
	})
}

func (m *machine) messages() (all []string) {
	for _, p := range m.discord.Ledger().Posted() {
		if !p.Deduped {
			all = append(all, p.Content)
		}
	}
	return all
}

func TestProcessDiesAtEachPoint(t *testing.T) {
	eachDatabase(t, func(t *testing.T, d *database) {
		m := newMachine(t, d.driver, d.dsn)
		m.until("the bot's session is committed", func() bool { return m.proc.Logged("shard is live") })
		var want []string
		for _, way := range [][]string{pointsOfOnce, pointsOfAfterCommit} {
			for i, point := range way {
				if _, err := m.discord.Say(sim.Say{Content: point}); err != nil {
					t.Fatal(err)
				}
				if code := m.exitCode(); code != -1 {
					t.Fatalf("%s: the process ended with %d, want SIGKILL", point, code)
				}
				m.start()
				row := fmt.Sprintf("%d:%s", i+1, point)
				want = append(want, row)
				m.until(row+" is told and stored", func() bool {
					return slices.Contains(m.messages(), row) && strings.Contains(d.tickets(), row)
				})
			}
		}
		// A guild's transactions keep their order, so the last one's repeat is done when this one is stored.
		if _, err := m.discord.Say(sim.Say{Content: "last"}); err != nil {
			t.Fatal(err)
		}
		want = append(want, "4:last")
		m.until("the last ticket is told and stored", func() bool {
			return slices.Contains(m.messages(), "4:last") && strings.Contains(d.tickets(), "4:last")
		})
		d.wantTickets(afterDeaths + " 4:last")
		if got := m.messages(); !slices.Equal(got, want) {
			t.Errorf("the bot said %q, want %q", got, want)
		}
		if err := m.proc.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		if code := m.exitCode(); code != 0 || strings.Count(m.proc.Log(), "OnClose has run") != 1 {
			t.Errorf("after SIGTERM: exit code %d, and OnClose must have run once", code)
		}
	})
}

func TestProcessEndsIfItCantOpen(t *testing.T) {
	t.Parallel()
	const address = "postgres://bot:swordfish@db/bot"
	m := newMachine(t, address, address) // in the driver's place, so that the error quotes it
	const want = `OnOpen failed: botnodesql: opening the database: sql: unknown driver "postgres://bot:[hidden]@db/bot"`
	if code := m.exitCode(); code != 1 || !m.proc.Logged(want) || m.proc.Logged("swordfish") {
		t.Errorf("exit code %d, want 1 and %q, and never the password", code, want)
	}
	if sessions := m.discord.LiveSessions(); len(sessions) > 0 || m.proc.Logged("OnClose has run") {
		t.Errorf("the bot has begun %d sessions, or has run OnClose", len(sessions))
	}
}
