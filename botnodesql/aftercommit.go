package botnodesql

import (
	"database/sql"
	"fmt"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/shard/protocol"
)

// AfterCommit registers a transaction that follows a handler's commit, and returns the function that a handler calls to
// schedule the transaction. The value is stored with the handler's writes, as JSON. If those writes commit, f runs with
// the value, and its transaction commits once, even if nodes die. If they don't commit, f doesn't run.
//
// f runs as a function of [botnode.NewTimer] with this name. It is retried for about twenty minutes, and then becomes a
// dead letter. The transactions of one guild run in the order of their handlers' commits. opts can override the retries
// and the order.
func AfterCommit[T any](
	db *DB, name string, f func(tx *sql.Tx, value T) error, opts ...botnode.Option,
) func(c Context, value T) error {
	if f == nil {
		panic(fmt.Errorf("botnodesql: AfterCommit %q: function is nil", name))
	}
	order := botnode.InOrder(botnode.Order(protocol.OrderGuildApart))
	opts = append([]botnode.Option{botnode.Retries(20, time.Second), order}, opts...)
	timer := botnode.NewTimer(db.bot, name, func(c *botnode.Context, value T) error {
		_, err := once(c, db, name, func(tx *sql.Tx) (struct{}, error) { return struct{}{}, f(tx, value) })
		return err
	}, opts...)
	return func(c Context, value T) error { return timer.After(c, 0, value) }
}
