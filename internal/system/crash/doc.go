// Package crash decides how a process ends when Go's runtime ends it: after a panic that nobody
// recovers, or a fatal error such as concurrent writes to a map. It also keeps what the runtime prints then.
package crash
