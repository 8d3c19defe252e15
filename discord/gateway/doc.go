// Package gateway (not public API) is one connection to Discord's gateway: a pure state machine
// (Machine) and a thin loop that does its I/O (Conn).
//
// A Conn lives from the dial to one Closed report. It reports HELLO to its owner, sends heartbeats, and waits for the
// order to Resume or to Identify. Then it reports what it reads, in order, until the connection ends.
//
//	           HELLO             order                READY
//	WaitHello --------> Idle --------------> Identifying ----+
//	                     ^  \   order                        v
//	                     |   +-------------> Resuming -----> Live
//	                     |                      |   RESUMED  |
//	                     +----------------------+------------+   op 9
//
//	any state --(deadline, zombie, malformed frame, Drop, end of TCP)--> Closed
//	any state --(CloseSession)--> Closing --(reply or 2 s)-------------> Closed
//
// WaitHello, Identifying and Resuming have a deadline; each replayed event extends that of Resuming. All open states
// but WaitHello send heartbeats. Time during which the owner's Sink blocks the reader counts toward no deadline, so a
// heartbeat whose answer may be unread in the socket doesn't make the connection a zombie.
//
// The package never decides when to dial, resume, identify or wait (that depends on replicated state). It
// never reconnects, never decodes an event beyond its envelope, never drops an event, and never closes
// with 1000 or 1001 if the session is to be resumed. docs/design/gateway.md has the reasons.
package gateway
