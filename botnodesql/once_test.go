//go:build linux

package botnodesql_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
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

var (
	_ botnodesql.Context = (*botnode.Context)(nil)
	_ botnodesql.Context = (*botnode.Interaction)(nil)
)

// event stands for a handler's context, so that a test can run one event twice at a time.
type event struct {
	context.Context
	botnode.TimerScope // nil, since these tests set no timers
	key                string
}

func (e event) Key() string { return e.key }

// opened returns the database as a running node has it.
func opened(t *testing.T, d *database) (db *botnodesql.DB, tb *botnodetest.Cluster) {
	t.Helper()
	tb = start(t, d, 1, func(_ *botnode.Bot, its *botnodesql.DB) { db = its })
	return db, tb
}

// Two nodes run one event at once, beginning without the table of keys. The first transaction stays open until the
// other node is in its own. That one waits inside the database, so the test needs the wall clock.
func TestTwoNodesRunOneEvent(t *testing.T) {
	eachDatabase(t, func(t *testing.T, d *database) {
		a, _ := opened(t, d)
		b, _ := opened(t, d)
		for i, firstFails := range []bool{false, true} {
			var calls atomic.Int32
			var wg sync.WaitGroup
			want := ticket{int64(i + 1), "x"}
			for db, other := range map[*botnodesql.DB]*botnodesql.DB{a: b, b: a} {
				wg.Go(func() {
					c := event{Context: t.Context(), key: want.String()}
					got, err := botnodesql.Once(c, db, "open", func(tx *sql.Tx) (ticket, error) {
						if calls.Add(1) > 1 {
							return insertNext(tx, "x")
						}
						row, err := insertNext(tx, "x")
						_ = pause.Until(t.Context(), func() bool { return other.Stats().InUse > 0 })
						if firstFails {
							return row, errors.ErrUnsupported
						}
						return row, err
					})
					if !errors.Is(err, errors.ErrUnsupported) && (err != nil || got != want) {
						t.Errorf("Once = %v, %v, want %v", got, err, want)
					}
				})
			}
			wg.Wait()
			if got := int(calls.Load()); got != i+1 {
				t.Errorf("the first fails: %v; the function ran %d times, want %d", firstFails, got, i+1)
			}
		}
		d.wantTickets("1:x 2:x")
	})
}

func TestOnceByEventAndName(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		db, _ := opened(t, d)
		const title = `it's "ü" $1 ?`
		for _, step := range []struct {
			key, name string
			want      int64
		}{{"a", "open", 1}, {"a", "other", 2}, {"b", "open", 3}, {"a", "open", 1}, {"a", "other", 2}} {
			got, err := botnodesql.Once(event{Context: t.Context(), key: step.key}, db, step.name, func(tx *sql.Tx) (ticket, error) {
				return insertNext(tx, title)
			})
			if err != nil || got != (ticket{step.want, title}) {
				t.Errorf("%+v: %v, %v", step, got, err)
			}
		}
		_, err := botnodesql.Once(event{Context: t.Context(), key: "a"}, db, "open", func(*sql.Tx) (string, error) { return "", nil })
		if err == nil || !strings.Contains(err.Error(), "stored result as string") {
			t.Errorf("with another type: %v", err)
		}
	})
}

func TestFailedOnceStoresNothing(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		db, _ := opened(t, d)
		try := func(end func(*sql.Tx) (any, error)) (err error) {
			defer func() {
				if p := recover(); p != nil {
					err = fmt.Errorf("%v", p)
				}
			}()
			_, err = botnodesql.Once(event{Context: t.Context(), key: "a"}, db, "open", func(tx *sql.Tx) (any, error) {
				if _, err := insertNext(tx, "x"); err != nil {
					return nil, err
				}
				return end(tx)
			})
			return err
		}
		for want, end := range map[string]func(*sql.Tx) (any, error){
			"only 7 coins":            func(*sql.Tx) (any, error) { return nil, errors.New("only 7 coins") },
			"a panic":                 func(*sql.Tx) (any, error) { panic("a panic") },
			"can't be stored as JSON": func(*sql.Tx) (any, error) { return make(chan int), nil },
			"must not commit":         func(tx *sql.Tx) (any, error) { return nil, tx.Rollback() },
		} {
			if err := try(end); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
			d.wantTickets("")
		}
		for range 2 { // the write can't be taken back, but isn't repeated
			err := try(func(tx *sql.Tx) (any, error) { return nil, tx.Commit() })
			if err == nil || !strings.Contains(err.Error(), "must not commit") {
				t.Errorf("after a commit of the function: %v", err)
			}
			d.wantTickets("1:x")
		}
	})
}

func TestOldKeysAreDeleted(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		db, tb := opened(t, d)
		write := func(prefix string, n int) {
			for i := range n {
				c := event{Context: t.Context(), key: fmt.Sprint(prefix, i)}
				if _, err := botnodesql.Once(c, db, "x", func(*sql.Tx) (int, error) { return i, nil }); err != nil {
					t.Fatal(err)
				}
			}
		}
		const count = `SELECT substr(id, 1, 1) || count(*) FROM botnode_once GROUP BY substr(id, 1, 1) ORDER BY 1`
		write("a", 70)
		tb.Advance(29 * 24 * time.Hour)
		write("b", 70)
		if got := d.column(count); got != "a70 b70" {
			t.Errorf("after 29 days the table has %s", got)
		}
		tb.Advance(2 * 24 * time.Hour)
		write("c", 70)
		if got := d.column(count); got != "b70 c70" {
			t.Errorf("after 31 days the table has %s", got)
		}
	})
}

// Each run of `dev` or of a test has events of its own, though they are the same messages to the same database.
func TestAnotherClusterHasOtherKeys(t *testing.T) {
	simulated(t, func(t *testing.T, d *database) {
		for _, want := range []string{"1:once/x", "2:once/x"} {
			tb := start(t, d, 1, func(bot *botnode.Bot, db *botnodesql.DB) { ticketBot(bot, db, nil) })
			tb.Say("once/x").Expect(want)
		}
	})
}
