package botnodesql

import (
	"context"
	"database/sql"
	"fmt"
)

// The table botnode_once has one row for each committed transaction: its idempotency key and its result.
//
// The statements are the same for PostgreSQL and SQLite. SQLite numbers parameters by their first use, so they must
// appear in ascending order.
const (
	probeTable  = `SELECT id, result, created_ms FROM botnode_once WHERE 1 = 0`
	createTable = `CREATE TABLE IF NOT EXISTS botnode_once (
		id TEXT PRIMARY KEY, result TEXT, created_ms BIGINT NOT NULL)`
	createIndex = `CREATE INDEX IF NOT EXISTS botnode_once_created ON botnode_once (created_ms)`

	insertKey    = `INSERT INTO botnode_once (id, created_ms) VALUES ($1, $2) ON CONFLICT (id) DO NOTHING`
	selectResult = `SELECT result FROM botnode_once WHERE id = $1`
	updateResult = `UPDATE botnode_once SET result = $1 WHERE id = $2`
	deleteOld    = `DELETE FROM botnode_once WHERE id IN (
		SELECT id FROM botnode_once WHERE created_ms < $1 ORDER BY created_ms LIMIT $2)`
)

// A process deletes up to pruneLimit expired keys when it writes its first key, and again after every pruneEvery keys.
// So keys are deleted faster than they are written, and no handler waits long.
const (
	pruneEvery = 64
	pruneLimit = 4 * pruneEvery
)

// ensureTable creates the table of keys if it is missing. Open doesn't do that, so that a node can start and vote while
// the database is down.
func (db *DB) ensureTable(ctx context.Context) error {
	if db.hasTable.Load() {
		return nil
	}
	// Look first, since the user may lack the right to create tables. Look again after an error, since PostgreSQL
	// fails one of two concurrent CREATE TABLE IF NOT EXISTS.
	if !db.findsTable(ctx) {
		if err := db.makeTable(ctx); err != nil && !db.findsTable(ctx) {
			return fmt.Errorf("can't read or create the table botnode_once: %w", err)
		}
	}
	db.hasTable.Store(true)
	return nil
}

func (db *DB) findsTable(ctx context.Context) bool {
	_, err := db.ExecContext(ctx, probeTable)
	return err == nil
}

func (db *DB) makeTable(ctx context.Context) error {
	return db.transact(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, createTable); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, createIndex)
		return err
	})
}

// transact commits what f does, unless it fails or panics.
func (db *DB) transact(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return fmt.Errorf("botnodesql: begin: %w", err)
	}
	defer func() { _ = tx.Rollback() }() // does nothing after the commit
	if err := f(tx); err != nil {
		return err
	}
	if err := tx.Commit(); err != nil {
		return fmt.Errorf("botnodesql: commit: %w", err)
	}
	return nil
}

// claim inserts a key, and reports whether it is new. If another transaction has inserted the key and is still open,
// the database makes the insert wait for the outcome of that transaction.
func (db *DB) claim(ctx context.Context, tx *sql.Tx, id string) (bool, error) {
	res, err := tx.ExecContext(ctx, insertKey, id, db.bot.Now().UnixMilli())
	if err != nil {
		return false, err
	}
	rows, err := res.RowsAffected()
	return rows > 0, err
}

// prune counts a new key, and deletes expired keys if it is time to. A failure is only logged: it doesn't fail the
// handler.
func (db *DB) prune(ctx context.Context) {
	if db.written.Add(1)%pruneEvery != 1 {
		return
	}
	_, err := db.ExecContext(ctx, deleteOld, db.bot.Now().Add(-db.Keep).UnixMilli(), pruneLimit)
	if err != nil && ctx.Err() == nil {
		db.warn("can't delete expired rows from botnode_once", "code", "sql_prune_failed", "error", err)
	}
}
