// Package memnet is a network in memory: listeners, streams and datagrams among
// the goroutines of one process, with no port of the machine taken.
//
//	n := memnet.New()
//	a, b := n.Host(), n.Host()
//	ln, err := a.Listen("tcp", "127.0.0.1:0")
//	c, err := b.DialContext(ctx, "tcp", ln.Addr().String())
//	a.Kill()
//
// A Host corresponds to a process on a real network: everything it has opened ends with it, at
// once. After Kill its peers read the data already sent and then EOF, and dials to its addresses
// are refused with the kernel's error values. So the code that detects kill -9 of a process also
// detects a death in memory.
//
// Hosts are on numbered machines, between which Net.Break cuts, delays or narrows either direction. A cut is silent,
// like a dead switch: datagrams are lost, and streams and dials wait until it heals. Acknowledgements aren't
// simulated, so a stream's other direction goes on. Net.DropStreams ends only the streams that are open, as silently.
//
// There are no names: addresses are IP:port, and all hosts share one address space.
package memnet
