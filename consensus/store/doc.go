// Package store (not public API) keeps on disk what a node of a Raft group must not forget: its log, its vote, and
// snapshots of its state.
//
// [Open] opens a directory, or fails with [ErrDamaged]: a node that has lost acknowledged entries or its vote could
// undo a commit, or vote twice. The log is in one of two stores, [WAL] or [Bolt]; Open migrates it if the options name
// the other store. Entries and snapshots are encrypted on their way to the disk, so other nodes need no key.
//
// The package knows nothing of elections, of other nodes, or of what an entry means. A [Memory] takes the place of a
// directory in tests.
package store
