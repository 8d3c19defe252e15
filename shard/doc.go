// Package shard (not public API) runs a bot's shards on this node: the connections that it owns, the
// handlers of their events, and, while the node leads, the leader's decisions.
//
// The decisions are in package protocol, which does no I/O. For example, protocol/leader_grant.go gives a dead
// owner's shard to another node. Manager, owner loop and dispatcher are the loops that feed those rules and carry out
// their actions.
package shard
