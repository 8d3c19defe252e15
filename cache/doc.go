// Package cache (not public API) holds the caches and stores of one bot: everything that its gateway sessions let it
// see, as Discord's own raw JSON, kept current by the dispatch events. docs/design/cache.md explains the design.
//
// The package is pure data. It has no clock, no logger, no randomness and no lock. Effects, eviction and iteration
// depend on nothing but the events, so the same events in the same order give equal caches with equal digests on every
// node. Apply is total: whatever the bytes are, it doesn't panic, and an event that it can't read has no effect.
//
// The package doesn't decode objects. It scans them for the ids that it needs and keeps the rest as it came, so that
// unknown fields survive.
//
// Callers do the locking. Methods that change a Cache (such as Apply, SetPolicies, Sweep and Capture) need exclusive
// access. The other methods may run concurrently. Bytes that a query returns are immutable and stay valid after
// unlocking. Iterators must be drained under the lock. A Capture needs no lock at all.
package cache
