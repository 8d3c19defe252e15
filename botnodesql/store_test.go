//go:build linux

package botnodesql_test

import (
	"database/sql"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
	"github.com/botnode/botnode/botnodetest"
	"github.com/botnode/botnode/internal/base/pause"
)

// fiveAtOnce has five users take a number from the store, and write it to the database. No handler goes on to its
// answer before all have written once, as when a database takes some milliseconds.
type fiveAtOnce struct {
	written sync.Map // by title
	count   atomic.Int32
}

func (f *fiveAtOnce) register(bot *botnode.Bot, write func(*botnode.Context, ticket) error) {
	onMessage(bot, func(c *botnode.Context, title string) error {
		n, err := c.KV().Increment("tickets", 1)
		if err != nil {
			return err
		}
		if err := write(c, ticket{n, title}); err != nil {
			return err
		}
		if _, again := f.written.LoadOrStore(title, true); !again {
			f.count.Add(1)
		}
		if err := pause.Until(c, func() bool { return f.count.Load() == 5 }); err != nil {
			return err
		}
		return c.Announce(ticket{n, title}.String())
	})
}

// run returns what the users were told, in the form of database.tickets.
func (f *fiveAtOnce) run(t *testing.T, tb *botnodetest.Cluster) string {
	t.Helper()
	for _, title := range []string{"a", "b", "c", "d", "e"} {
		tb.Say(title)
	}
	tb.Wait("all have their numbers", func() bool { return len(tb.Messages()) == 5 })
	tb.Settle()
	told := slices.Sorted(slices.Values(tb.Messages()))
	for i, text := range told {
		if !strings.HasPrefix(text, strconv.Itoa(i+1)+":") {
			t.Fatalf("the users were told %q, want the numbers 1 to 5", told)
		}
	}
	return strings.Join(told, " ")
}

// This is the mistake that the package is for: the key keeps the first run's number, and the store the last one's.
func TestKeyAloneStoresTheFirstRunsNumber(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		d.exec(`CREATE TABLE keyed (id TEXT PRIMARY KEY, number BIGINT)`)
		var five fiveAtOnce
		five.run(t, start(t, d, 1, func(bot *botnode.Bot, db *botnodesql.DB) {
			five.register(bot, func(c *botnode.Context, t ticket) error {
				const once = `INSERT INTO keyed VALUES ($1, $2) ON CONFLICT DO NOTHING`
				_, err := db.ExecContext(c, once, c.Key(), t.Number)
				return err
			})
		}))
		if got := d.column(`SELECT number FROM keyed`); got != "1 1 1 1 1" {
			t.Errorf("the table has %q", got)
		}
	})
}

func TestAfterCommitStoresWhatUsersAreTold(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		var five fiveAtOnce
		d.wantTickets(five.run(t, start(t, d, 1, func(bot *botnode.Bot, db *botnodesql.DB) {
			save := botnodesql.AfterCommit(db, "save", insert)
			five.register(bot, func(c *botnode.Context, t ticket) error { return save(c, t) })
		})))
	})
}

func TestOnceRefusesValuesFromTheStore(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		tb := start(t, d, 1, func(bot *botnode.Bot, db *botnodesql.DB) {
			onMessage(bot, func(c *botnode.Context, use string) (err error) {
				switch use {
				case "increment":
					_, err = c.KV().Increment(use, 1)
				case "update":
					_, err = botnode.Update(c.KV(), use, func(n *int) error { *n++; return nil })
				case "harmless":
					_, _ = c.KV().Get("setting")
					err = errors.Join(c.KV().Add("count", 1), c.KV().Put("last", nil))
				}
				if err != nil {
					return err
				}
				_, err = botnodesql.Once(c, db, "open", func(tx *sql.Tx) (ticket, error) { return insertNext(tx, use) })
				return err
			})
		})
		for _, use := range []string{"increment", "update", "harmless"} {
			tb.Say(use)
		}
		wantDeadLetters(t, tb, `read and written key "increment"`, `read and written key "update"`)
		d.wantTickets("1:harmless")
	})
}

func wantDeadLetters(t *testing.T, tb *botnodetest.Cluster, want ...string) {
	t.Helper()
	letters := tb.DeadLetters()
	for _, text := range want {
		if len(letters) != len(want) || !strings.Contains(strings.Join(letters, "\n"), text) {
			t.Errorf("dead letters: %q, want %d, and one with %q", letters, len(want), text)
		}
	}
}

// The first transaction fails until all handlers have committed, and the later ones wait for it. A handler that
// fails has none.
func TestAfterCommitKeepsTheOrder(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		var up atomic.Bool
		tb := start(t, d, 1, func(bot *botnode.Bot, db *botnodesql.DB) {
			bot.Order = botnode.ByGuild // the guild's messages must not wait for the database
			save := botnodesql.AfterCommit(db, "save", func(tx *sql.Tx, title string) error {
				_, err := insertNext(tx, title)
				if title == "a0" && !up.Load() {
					return errors.New("the database is down")
				}
				return err
			}, botnode.Retries(100_000, time.Millisecond))
			onMessage(bot, func(c *botnode.Context, text string) error {
				title, times, _ := strings.Cut(text, "*")
				n, _ := strconv.Atoi(times)
				for i := range n {
					if err := save(c, title+strconv.Itoa(i)); err != nil {
						return err
					}
				}
				if title == "fail" {
					return botnode.Final(errors.New("no ticket"))
				}
				return c.Announce("saved " + title)
			})
		})
		tb.Say("a*1").Expect("saved a")
		tb.Say("fail*1")
		tb.Say("b*11").Expect("saved b")
		up.Store(true)
		wantDeadLetters(t, tb, "no ticket")
		d.wantTickets("1:a0 2:b0 3:b1 4:b2 5:b3 6:b4 7:b5 8:b6 9:b7 10:b8 11:b9 12:b10")
	})
}
