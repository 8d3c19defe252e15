// Package shardops carries out operators' commands on shards: it moves them to a node, disconnects and
// connects them, renews their sessions, and raises their number.
package shardops
