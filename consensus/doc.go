// Package consensus (not public API) makes the nodes of a cluster agree on one log, with hashicorp/raft: it proposes
// entries, tells who leads, changes the members, takes snapshots, and has a new leader within milliseconds of the old
// one's death.
//
// It knows nothing of Discord, shards or what an entry means: a [Machine] applies opaque bytes. Nor does it discover
// other nodes: the network is a [StreamLayer] for Raft's own streams and a [Caller] for single requests. Package store
// keeps the data on disk, and package forward sends proposals from any node to the leader.
//
// docs/design/consensus.md explains what it adds to the library, and why.
package consensus
