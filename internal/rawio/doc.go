// Package rawio reads a socket without telling Go's scheduler. An ordinary system call wakes the runtime's monitor
// thread, which in an idle process costs more than the read itself. A read from a non-blocking socket never blocks, so
// it doesn't need that thread.
package rawio
