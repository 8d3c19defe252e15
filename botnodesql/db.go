package botnodesql

import (
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode"
)

// DB is a bot's database. The methods of sql.DB can be used in handlers and in the bot's hooks, for queries and for
// writes that are harmless to repeat.
type DB struct {
	*sql.DB // nil until the node has opened it

	// Keep is how long a transaction's idempotency key stays in the database; Open sets 30 days. An event that runs
	// again after that, such as a retried dead letter, repeats its transactions.
	Keep time.Duration

	bot      *botnode.Bot
	warn     func(msg string, args ...any)
	hasTable atomic.Bool
	written  atomic.Uint64 // how many keys this process has written
}

// Open gives a bot a database. Each process calls open before its first handler, and closes the database after its last
// handler: see [botnode.Bot.OnOpen]. All nodes must open the same database.
func Open(bot *botnode.Bot, open func(*botnode.Task) (*sql.DB, error)) *DB {
	if open == nil {
		panic(errors.New("botnodesql: the function passed to Open is nil"))
	}
	db := &DB{Keep: 30 * 24 * time.Hour, bot: bot}
	bot.OnOpen(func(t *botnode.Task) error {
		if db.Keep <= 0 {
			return fmt.Errorf("botnodesql: Keep must be positive, got %v", db.Keep)
		}
		pool, err := open(t)
		if err != nil {
			return fmt.Errorf("botnodesql: opening the database: %w", err)
		}
		if pool == nil {
			return errors.New("botnodesql: the function passed to Open returned neither a database nor an error")
		}
		db.DB = pool
		db.warn = t.Logger().Warn
		db.hasTable.Store(false) // `dev` calls open again at a restart, and may get a new database in memory
		return nil
	})
	bot.OnClose(func(*botnode.Task) error { return db.Close() })
	return db
}
