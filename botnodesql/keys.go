package botnodesql

import (
	"context"
	"database/sql"
	"fmt"
)

// The statements are the same for PostgreSQL and SQLite. SQLite numbers parameters by their first use, so they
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

// A process deletes up to pruneLimit old keys with its first key and with every pruneEvery-th after that. So keys
// go faster than they come, and no handler waits long.
const (
	pruneEvery = 64
	pruneLimit = 4 * pruneEvery
)

// ensureTable creates the table of keys if it is missing. Open doesn't, so that a node starts and votes while the
// database is down.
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

// claim inserts a key, and reports whether it is new. If another transaction has inserted it and is still open,
// the database has this one wait for the outcome.
func (db *DB) claim(ctx context.Context, tx *sql.Tx, id string) (bool, error) {
	res, err := tx.ExecContext(ctx, insertKey, id, db.bot.Now().UnixMilli())
	if err != nil {
		return false, err
	}
	rows, err := res.RowsAffected()
	return rows > 0, err
}

// prune counts a new key, and deletes old ones if it is time. A failure doesn't concern the handler.
func (db *DB) prune(ctx context.Context) {
	if db.written.Add(1)%pruneEvery != 1 {
		return
	}
	_, err := db.ExecContext(ctx, deleteOld, db.bot.Now().Add(-db.Keep).UnixMilli(), pruneLimit)
	if err != nil && ctx.Err() == nil {
		db.warn("can't delete expired rows from botnode_once", "code", "sql_prune_failed", "error", err)
	}
}
