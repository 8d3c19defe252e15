// Package cluster (not public API) takes a node into a cluster and out of it, and admits and removes other nodes.
//
// A node's membership is a [Member], and passes through these states:
//
//	       .---- bootstrap ---- no cluster ---- join ----.
//	       v                        ^                    v
//	  bootstrapped                  '---- refused --- joining
//	   |        |                                        | admitted
//	   |        | the pause ends                         v
//	   |        '-------------> voter <-- promote -- non-voter
//	   | claimed                  | '----- demote ----^  |
//	   v                          '----------.-----------'
//	stood down                       leave   |   removed by another node
//	                                .--------'--------.
//	                                v                 v
//	                  left <-- handing over        removed
//
// A leave that fails returns to the state before it. A sole voter still stands down in the hour after its bootstrap,
// if a cluster with a quorum claims it. A node that stops hands over too, but stays a member. Each process of a
// member, voter or not, registers once it has caught up, and gets shards only then.
//
// No field holds the state: it has to survive a crash, so it is read from the identity file, Raft's configuration
// and the replicated state. [Member.Start] continues from wherever the last process ended.
//
//	this node       start.go, bootstrap.go, join.go, register.go, handover.go, leave.go, removed.go
//	other nodes     admit.go, claim.go; nodes.go takes operators' commands, and roles.go carries them out
//	while leading   leader.go, setup.go, upgrade.go, enrolments.go, placement.go
//
// Member owns the locks that these steps share, and documents their order. The package places no shards (see
// shard/protocol) and doesn't gossip (see membership).
package cluster
