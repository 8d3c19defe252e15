// Package membership (not public API) knows who is in the cluster, where each node is reached, and whether it seems to
// be alive. It also holds the rules by which a node gets into a cluster in the first place.
//
// The first half is gossip: the library memberlist runs over the cluster port, and each node describes itself with a
// compact Meta. All that gossip says is only a hint. Nothing here decides who leads, who owns a shard, or who is a
// voter: raft and the replicated state do. A node that gossip calls dead may be alive. What keeps such a node from
// doing harm are the epochs in the replicated state, not this package.
//
// The second half uses no network. Identity is the small file that says which node and which cluster a data directory
// belongs to. DecideJoinRequest is the pure function that answers a request to join.
package membership
