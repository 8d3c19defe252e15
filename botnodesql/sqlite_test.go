//go:build libsqlite3 && cgo

package botnodesql_test

// With this tag the driver links the system's SQLite. Without it, it would compile its own copy, also for vet.
import _ "github.com/mattn/go-sqlite3"
