// Package botnodesql writes to a SQL database once for an event, however often its handler runs.
//
// No transaction spans the database and the bot's store, so one of the two has to go first:
//
//   - [Once]: the database goes first. The transaction commits during the handler, and a later run of the handler
//     gets its stored result.
//   - [AfterCommit]: the store goes first. The transaction follows the handler's commit, with the values that were
//     committed.
//
// The package works with PostgreSQL and SQLite through any driver of database/sql, and imports no driver itself. It
// keeps the events' idempotency keys in the table botnode_once, which it creates on first use. docs/sql.md has
// examples.
package botnodesql
