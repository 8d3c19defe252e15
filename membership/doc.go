// Package membership (not public API) knows who is in the cluster, where each node is reached,
// and whether it seems to be alive; and it holds the rules by which a node gets
// into a cluster in the first place.
//
// The first half is gossip: memberlist over the cluster port, each node with a
// compact Meta. All of it is a hint. Nothing here decides who leads, who owns a
// shard, or who is a voter: raft and the replicated state do. A node that gossip
// calls dead may be alive, and is fenced by epochs, not by this package.
//
// The second half uses no network: Identity is the small file that says which node and which cluster a data directory
// belongs to, and DecideJoinRequest is the pure function that answers a request to join.
package membership
