// Package rawio reads a socket without telling Go's scheduler. An ordinary system call wakes the runtime's monitor
// thread, which in an idle process costs more than the read. A non-blocking socket has no need of it.
package rawio
