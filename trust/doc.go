// Package trust (not public API) holds what the nodes of a cluster use for authentication and encryption: the
// cluster's authority, which signs the nodes' certificates; the cluster's secret, from which all symmetric keys
// derive; join tokens; and the format of encrypted snapshots.
//
// It is only data and cryptography: it opens no socket, knows nothing of Raft, and makes no decisions about nodes.
// Package fsm holds the replicated part: authorities with their sealed keys, who holds what, and revocations.
package trust
