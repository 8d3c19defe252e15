// Package cluster (not public API) has the commands for a cluster's nodes, shards and bots, for its tokens and keys,
// and `botnode forget`.
package cluster
