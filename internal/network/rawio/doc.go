// Package rawio reads and writes a socket without telling Go's scheduler. An ordinary system call wakes the runtime's
// monitor thread, which in an idle process costs more than the call itself. A call on a non-blocking socket never
// blocks, so it doesn't need that thread.
//
// The package does nothing under the race detector, which learns from ordinary calls what happens before what.
package rawio
