// Package netlab is a network between a few hosts on one machine that breaks on command: each
// direction between two hosts can be cut, delayed, slowed, or made to lose packets. The programs on
// the hosts need no changes.
//
// A host is a kernel network namespace with one interface, a TUN device whose other end this
// process holds. The package forwards packets between the devices, so a fault means missing
// packets, as on a real network. Connections stay open at both ends, the kernels retransmit, and a
// cut in one direction leaves the other working. A proxy between sockets can't do that, because it
// acknowledges data that it doesn't deliver.
//
// Namespaces have no name and belong to the process: they go when it ends, however
// it ends. Nothing in them can reach the machine's own networks.
//
// The package needs Linux, root and /dev/net/tun. It refuses to touch anything
// outside its namespaces: no rule, route or interface of the machine is changed.
package netlab
