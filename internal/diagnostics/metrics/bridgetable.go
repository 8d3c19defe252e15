package metrics

// bridged describes a library's metric; old is the library's name for it.
type bridged struct {
	old    string
	kind   string // summary, counter or gauge
	unit   unit
	labels string // the library's label names, separated by spaces
	help   string
}

// unit converts a library's unit to Prometheus's base unit.
type unit struct {
	suffix string
	scale  float64
}

var (
	inMillis = unit{"_seconds", 1e-3}
	inBytes  = unit{"_bytes", 1}
	asIs     = unit{"", 1}
)

// name is the metric's name as Prometheus wants it.
func (b bridged) name() string {
	name := prefix + snake(b.old) + b.unit.suffix
	if b.kind == "counter" {
		name += "_total"
	}
	return name
}

// bridgedMetrics are those that raft and memberlist write. Summaries have quantiles of the
// last ten seconds.
var bridgedMetrics = []bridged{
	{"raft_apply", "counter", asIs, "", "Number of write batches that this node added to the Raft log as leader."},
	{"raft_barrier", "counter", asIs, "",
		"Number of Raft barriers: times that this node, as leader, waited until all earlier writes were applied."},
	{"raft_candidate_electSelf", "summary", inMillis, "", "Time to request votes in an election."},
	{"raft_candidate_preElectSelf", "summary", inMillis, "", "Time to request pre-votes before an election."},
	{"raft_commitNumLogs", "gauge", asIs, "", "Number of Raft log entries in the latest commit."},
	{"raft_commitTime", "summary", inMillis, "", "Time from a Raft log entry's arrival at the leader to its commit."},
	{"raft_compactLogs", "summary", inMillis, "", "Time to compact the Raft log after a snapshot."},
	{"raft_fsm_apply", "summary", inMillis, "", "Time to apply a Raft log entry."},
	{"raft_fsm_applyBatch", "summary", inMillis, "", "Time to apply a batch of committed Raft log entries."},
	{"raft_fsm_applyBatchNum", "summary", asIs, "", "Number of Raft log entries per applied batch."},
	{"raft_fsm_enqueue", "summary", inMillis, "", "Time to queue committed Raft log entries for the state machine."},
	{"raft_fsm_lastRestoreDuration", "gauge", inMillis, "", "Duration of the latest snapshot restore."},
	{"raft_fsm_restore", "summary", inMillis, "", "Time to restore a snapshot."},
	{"raft_fsm_snapshot", "summary", inMillis, "", "Time to capture the state for a snapshot."},
	{"raft_fsm_store_config", "summary", inMillis, "", "Time to store a membership change."},
	{"raft_leader_dispatchLog", "summary", inMillis, "",
		"Time for the leader to write Raft log entries to its own disk."},
	{"raft_leader_dispatchNumLogs", "gauge", asIs, "", "Number of Raft log entries in the leader's latest disk write."},
	{"raft_leader_lastContact", "summary", inMillis, "",
		"Time since the leader last heard from each voter, sampled whenever it checks its quorum."},
	{"raft_leader_oldestLogAge", "gauge", inMillis, "", "Age of the oldest entry in the leader's Raft log."},
	{"raft_net_getRPCType", "summary", inMillis, "",
		"Time spent waiting for the next incoming Raft RPC and reading its type."},
	{"raft_net_rpcDecode", "summary", inMillis, "rpcType", "Time to decode a Raft RPC."},
	{"raft_net_rpcEnqueue", "summary", inMillis, "rpcType", "Time to queue a Raft RPC for handling."},
	{"raft_net_rpcRespond", "summary", inMillis, "rpcType", "Time to handle a Raft RPC and respond."},
	{"raft_peers", "gauge", asIs, "", "Number of cluster members, as seen by the leader."},
	{"raft_removeOldLogs", "summary", inMillis, "", "Time to empty the Raft log after a snapshot was restored."},
	{"raft_replication_appendEntries_logs", "counter", asIs, "peer_id",
		"Raft log entries that the leader sent to a node."},
	{"raft_replication_appendEntries_rpc", "summary", inMillis, "peer_id", "Round-trip time of AppendEntries RPCs."},
	{"raft_replication_heartbeat", "summary", inMillis, "peer_id", "Round-trip time of the leader's heartbeats."},
	{"raft_replication_installSnapshot", "summary", inMillis, "peer_id", "Time to send a node a snapshot."},
	{"raft_restore", "counter", asIs, "", "Backups that this node restored as leader."},
	{"raft_restoreUserSnapshot", "summary", inMillis, "", "Time to restore a backup."},
	{"raft_rpc_appendEntries", "summary", inMillis, "", "Time to handle an AppendEntries RPC."},
	{"raft_rpc_appendEntries_processLogs", "summary", inMillis, "",
		"Time for a follower to process committed Raft log entries."},
	{"raft_rpc_appendEntries_storeLogs", "summary", inMillis, "",
		"Time to write the leader's Raft log entries to this node's disk."},
	{"raft_rpc_installSnapshot", "summary", inMillis, "", "Time to install the leader's snapshot."},
	{"raft_rpc_processHeartbeat", "summary", inMillis, "", "Time to handle the leader's heartbeat."},
	{"raft_rpc_requestPreVote", "summary", inMillis, "", "Time to handle a pre-vote request."},
	{"raft_rpc_requestVote", "summary", inMillis, "", "Time to handle a vote request."},
	{"raft_snapshot_create", "summary", inMillis, "", "Time to create a snapshot file."},
	{"raft_snapshot_persist", "summary", inMillis, "", "Time to write a snapshot."},
	{"raft_snapshot_takeSnapshot", "summary", inMillis, "", "Total time to take a snapshot."},
	{"raft_state_candidate", "counter", asIs, "", "Times that this node became a candidate."},
	{"raft_state_follower", "counter", asIs, "", "Times that this node became a follower."},
	{"raft_state_leader", "counter", asIs, "", "Times that this node became the leader."},
	{"raft_thread_fsm_saturation", "summary", asIs, "", "Fraction of time that raft's FSM goroutine was busy, 0 to 1."},
	{"raft_thread_main_saturation", "summary", asIs, "",
		"Fraction of time that raft's main goroutine was busy, 0 to 1."},
	{"raft_transition_heartbeat_timeout", "counter", asIs, "",
		"Times that this node, as a follower, timed out waiting for the leader's heartbeat."},
	{"raft_transition_leader_lease_timeout", "counter", asIs, "",
		"Times that the leader stepped down after losing quorum."},
	{"raft_verify_leader", "counter", asIs, "", "Times that this node verified its leadership with a quorum."},

	{"memberlist_degraded_probe", "counter", asIs, "",
		"Times that this node, being slow itself, extended the timeout of a gossip health check."},
	{"memberlist_degraded_timeout", "counter", asIs, "",
		"Times that gossip declared a node dead on a timeout, without enough confirmations from other nodes."},
	{"memberlist_gossip", "summary", inMillis, "", "Duration of a gossip round."},
	{"memberlist_health_score", "gauge", asIs, "", "This node's gossip health score: 0 is healthy, higher is worse."},
	{"memberlist_msg_alive", "counter", asIs, "", "Gossip messages reporting that a node is alive."},
	{"memberlist_msg_dead", "counter", asIs, "", "Gossip messages reporting that a node is dead."},
	{"memberlist_msg_suspect", "counter", asIs, "", "Gossip messages reporting that a node may be dead."},
	{"memberlist_node_instances", "gauge", asIs, "node_state",
		"Number of nodes in each gossip state, as of the latest sync with a peer."},
	{"memberlist_probeNode", "summary", inMillis, "", "Duration of a gossip health check of a peer."},
	{"memberlist_pushPullNode", "summary", inMillis, "", "Duration of a full gossip state sync with a peer."},
	{"memberlist_queue_broadcasts", "summary", asIs, "", "Gossip messages queued for broadcast."},
	{"memberlist_size_local", "gauge", inBytes, "", "Size of the gossip state sent in the latest sync."},
	{"memberlist_size_remote", "summary", inBytes, "", "Size of the gossip state received per sync."},
	{"memberlist_tcp_accept", "counter", asIs, "", "Gossip TCP connections accepted."},
	{"memberlist_tcp_connect", "counter", asIs, "", "Gossip TCP connections opened."},
	{"memberlist_tcp_sent", "counter", inBytes, "", "Gossip bytes sent over TCP."},
	{"memberlist_udp_received", "counter", inBytes, "", "Gossip bytes received over UDP."},
	{"memberlist_udp_sent", "counter", inBytes, "", "Gossip bytes sent over UDP."},
}
