package botnodesql

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/internal/author/drafts"
)

// Context is what a handler is given: a *botnode.Context or a *botnode.Interaction.
type Context interface {
	context.Context
	Key() string
	botnode.TimerScope
}

// Once runs f in a transaction that commits once for the handler's event. f's result is stored in the same transaction,
// as JSON. A later run of the handler gets that result, and f isn't called. If two nodes run the handler at the same
// time, the second waits for the first. If f fails, nothing is stored, and Once returns f's error.
//
// name identifies the transaction within the handler: a second call with the same name gets the first call's result. f
// must use nothing but tx, since a later run skips f. It must not commit or roll back.
//
// The transaction stays committed if the handler fails afterwards. So f must not write values that the handler has
// computed in the bot's store, because another run may compute different values. Use [AfterCommit] for such values.
// Once refuses to run after the handler has read and written a key, as Increment and Update do. It can't detect a write
// that comes after the call of Once.
func Once[T any](c Context, db *DB, name string, f func(tx *sql.Tx) (T, error)) (T, error) {
	if key, found := drafts.Computed(c); found {
		var none T
		return none, botnode.Final(fmt.Errorf("botnodesql: "+
			"can't call Once after the handler has read and written key %q, "+
			"because the key's value may differ on a retry: use AfterCommit to copy values from botnode's store to SQL",
			key))
	}
	return once(c, db, name, f)
}

func once[T any](c Context, db *DB, name string, f func(*sql.Tx) (T, error)) (T, error) {
	var none, result T
	if err := db.ensureTable(c); err != nil {
		return none, fmt.Errorf("botnodesql: %w", err)
	}
	id := c.Key() + "/" + name
	first := false
	err := db.transact(c, func(tx *sql.Tx) (err error) {
		if first, err = db.claim(c, tx, id); err != nil {
			return fmt.Errorf("botnodesql: %q: storing the idempotency key, "+
				"which waits for an open transaction of an earlier run: %w", name, err)
		}
		var stored string
		if first {
			stored, err = run(c, tx, id, f)
		} else {
			stored, err = recall(c, tx, id)
		}
		if err != nil {
			return err
		}
		// The first run decodes the stored result too, so that all runs get the same value.
		if err := json.Unmarshal([]byte(stored), &result); err != nil {
			return botnode.Final(fmt.Errorf("botnodesql: %q: can't decode stored result as %T: %w", name, none, err))
		}
		return nil
	})
	if err != nil {
		return none, err
	}
	if first {
		db.prune(c)
	}
	return result, nil
}

// errEnded is the error after f has ended its transaction itself. The key may then be committed without a result, and
// with only a part of the writes.
var errEnded = errors.New("botnodesql: your function must not commit or roll back its transaction")

// run calls f and stores its result.
func run[T any](ctx context.Context, tx *sql.Tx, id string, f func(*sql.Tx) (T, error)) (string, error) {
	result, err := f(tx)
	if err != nil {
		return "", err
	}
	raw, err := json.Marshal(result)
	if err != nil {
		return "", botnode.Final(fmt.Errorf("botnodesql: the result can't be stored as JSON: %w", err))
	}
	_, err = tx.ExecContext(ctx, updateResult, string(raw), id)
	switch {
	case errors.Is(err, sql.ErrTxDone) && ctx.Err() == nil:
		return "", botnode.Final(errEnded)
	case err != nil:
		return "", fmt.Errorf("botnodesql: storing the result: %w", err)
	}
	return string(raw), nil
}

// recall reads the result of an earlier run.
func recall(ctx context.Context, tx *sql.Tx, id string) (string, error) {
	var stored sql.NullString
	if err := tx.QueryRowContext(ctx, selectResult, id).Scan(&stored); err != nil {
		return "", fmt.Errorf("botnodesql: reading the stored result: %w", err)
	}
	if !stored.Valid {
		return "", botnode.Final(errEnded)
	}
	return stored.String, nil
}
