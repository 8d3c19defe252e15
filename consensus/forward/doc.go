// Package forward (not public API) sends the proposals of any node to the leader, in order.
//
// A [Proposer] batches its node's commands into log entries and sends them to the leader, which may be the same node.
// On the leader, an [Acceptor] receives the entries of other nodes. Both treat a command as opaque bytes.
//
// A command may be proposed again after an error whose outcome is unknown: it must be idempotent.
package forward
