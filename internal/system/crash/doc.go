// Package crash decides how a process ends when Go's runtime ends it: after a panic that nobody
// recovers, or a fatal error such as concurrent writes to a map. It also keeps what the runtime prints then, and has a
// process that uses up the memory killed instead of stalled.
package crash
