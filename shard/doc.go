// Package shard (not public API) runs a bot's shards on this node: the connections that it owns, the handlers of their
// events, and, while the node leads, the leader's decisions.
//
// The decisions are in package protocol, which does no I/O. For example, protocol/leader_grant.go gives a dead owner's
// shard to another node. This package has the loops that give that package its inputs and carry out its actions: an
// owner loop for each shard, the dispatcher for the handlers, and the leader's loop. A Manager runs them all.
package shard
