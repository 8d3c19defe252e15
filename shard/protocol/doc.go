// Package protocol (not public API) has the rules by which nodes own the shards of a bot.
//
// Owner is a node's side of one shard, Leader is the cluster leader's side, Lanes decides which journal entries may
// start, and Assign assigns shards to nodes. Callers pass in the time, the applied state and incoming messages, and
// get a list of actions back. The rules do no I/O, start no goroutine and read no clock: package shard carries the
// actions out, and the simulation in test/model runs the same code.
//
// Only commands of package fsm change replicated state, and the rules rely only on what this
// node has applied.
package protocol
