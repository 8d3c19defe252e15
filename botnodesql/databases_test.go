//go:build linux

package botnodesql_test

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/botnodesql"
	"github.com/botnode/botnode/internal/testkit/simtest"
)

// patience bounds every wait.
const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	if os.Getenv(asBot) != "" {
		processBot().Main()
	}
	code := m.Run()
	server.stop()
	os.Exit(code)
}

// database is one with an empty table tickets.
type database struct {
	t           *testing.T
	driver, dsn string
	pool        *sql.DB // the test's own
}

// eachDatabase runs a test with SQLite and with PostgreSQL.
func eachDatabase(t *testing.T, test func(*testing.T, *database)) {
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		if !slices.Contains(sql.Drivers(), "sqlite3") {
			t.Skip("SQLite needs cgo, the package libsqlite3-dev and `go test -tags libsqlite3`")
		}
		file := filepath.Join(t.TempDir(), "bot.db")
		test(t, newDatabase(t, "sqlite3", file+"?_journal_mode=WAL&_busy_timeout=120000&_sync=off"))
	})
	t.Run("postgres", func(t *testing.T) { test(t, newDatabase(t, "postgres", server.newSchema(t))) })
}

// simulated is eachDatabase on a virtual clock. The clock stands still during a query, so no transaction may wait
// for another that waits for the clock.
func simulated(t *testing.T, test func(*testing.T, *database)) {
	eachDatabase(t, func(t *testing.T, d *database) {
		simtest.Run(t, func(t *testing.T) { test(t, connect(t, d.driver, d.dsn)) })
	})
}

func connect(t *testing.T, driver, dsn string) *database {
	t.Helper()
	pool, err := sql.Open(driver, dsn)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pool.Close() })
	return &database{t: t, driver: driver, dsn: dsn, pool: pool}
}

func newDatabase(t *testing.T, driver, dsn string) *database {
	t.Helper()
	d := connect(t, driver, dsn)
	d.exec(`CREATE TABLE tickets (number BIGINT NOT NULL, title TEXT NOT NULL)`)
	return d
}

// openIn gives the database to a bot.
func (d *database) openIn(bot *botnode.Bot) *botnodesql.DB {
	return botnodesql.Open(bot, func(*botnode.Task) (*sql.DB, error) { return sql.Open(d.driver, d.dsn) })
}

func (d *database) exec(statement string) {
	d.t.Helper()
	if _, err := d.pool.ExecContext(d.t.Context(), statement); err != nil {
		d.t.Fatalf("%s: %v", statement, err)
	}
}

// column returns the values of a query's only column, separated by spaces.
func (d *database) column(query string) string {
	d.t.Helper()
	rows, err := d.pool.QueryContext(d.t.Context(), query)
	if err != nil {
		d.t.Fatalf("%s: %v", query, err)
	}
	defer func() { _ = rows.Close() }()
	var values []string
	for rows.Next() {
		var v string
		if err := rows.Scan(&v); err != nil {
			d.t.Fatal(err)
		}
		values = append(values, v)
	}
	if err := rows.Err(); err != nil {
		d.t.Fatal(err)
	}
	return strings.Join(values, " ")
}

// tickets lists the table, as in "1:a 2:b".
func (d *database) tickets() string {
	d.t.Helper()
	return d.column(`SELECT number || ':' || title FROM tickets ORDER BY number, title`)
}

func (d *database) wantTickets(want string) {
	d.t.Helper()
	if got := d.tickets(); got != want {
		d.t.Errorf("the table has %q, want %q", got, want)
	}
}

// ticket is a row of the table.
type ticket struct {
	Number int64
	Title  string
}

func (t ticket) String() string { return fmt.Sprintf("%d:%s", t.Number, t.Title) }

func insert(tx *sql.Tx, t ticket) error {
	_, err := tx.Exec(`INSERT INTO tickets (number, title) VALUES ($1, $2)`, t.Number, t.Title)
	return err
}

// insertNext has the database choose the number, so that a repeat would get another.
func insertNext(tx *sql.Tx, title string) (t ticket, err error) {
	const next = `INSERT INTO tickets (number, title) SELECT count(*) + 1, $1 FROM tickets RETURNING number, title`
	err = tx.QueryRow(next, title).Scan(&t.Number, &t.Title)
	return t, err
}
