package admin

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
	{"raft_apply", "counter", asIs, "", "Batches of commands that this node appended as leader."},
	{"raft_barrier", "counter", asIs, "", "Barriers that this node appended as leader."},
	{"raft_candidate_electSelf", "summary", inMillis, "", "Time to ask the others for their votes."},
	{"raft_candidate_preElectSelf", "summary", inMillis, "", "Time to ask the others whether they would vote for this node."},
	{"raft_commitNumLogs", "gauge", asIs, "", "Entries that the newest commit had."},
	{"raft_commitTime", "summary", inMillis, "", "Time from an entry's arrival at the leader to its commit."},
	{"raft_compactLogs", "summary", inMillis, "", "Time to take entries out of the log that a snapshot covers."},
	{"raft_fsm_apply", "summary", inMillis, "", "Time to apply an entry."},
	{"raft_fsm_applyBatch", "summary", inMillis, "", "Time to apply entries that were committed together."},
	{"raft_fsm_applyBatchNum", "summary", asIs, "", "Entries that were applied together."},
	{"raft_fsm_enqueue", "summary", inMillis, "", "Time until committed entries were taken to be applied."},
	{"raft_fsm_lastRestoreDuration", "gauge", inMillis, "", "Time that the newest restore of a snapshot took."},
	{"raft_fsm_restore", "summary", inMillis, "", "Time to restore a snapshot."},
	{"raft_fsm_snapshot", "summary", inMillis, "", "Time to capture the state for a snapshot."},
	{"raft_fsm_store_config", "summary", inMillis, "", "Time to note a change of the members."},
	{"raft_leader_dispatchLog", "summary", inMillis, "", "Time in which the leader wrote entries to its own disk."},
	{"raft_leader_dispatchNumLogs", "gauge", asIs, "", "Entries that the leader wrote together, the newest time."},
	{"raft_leader_lastContact", "summary", inMillis, "", "Time since the leader last heard of each other voter, whenever it looked."},
	{"raft_leader_oldestLogAge", "gauge", inMillis, "", "Age of the oldest entry in the leader's log."},
	{"raft_net_getRPCType", "summary", inMillis, "", "Time until the kind of a message was read; the wait for the message is in it."},
	{"raft_net_rpcDecode", "summary", inMillis, "rpcType", "Time to read a message."},
	{"raft_net_rpcEnqueue", "summary", inMillis, "rpcType", "Time until a message was taken to be handled."},
	{"raft_net_rpcRespond", "summary", inMillis, "rpcType", "Time to handle a message and answer it."},
	{"raft_peers", "gauge", asIs, "", "Members of the cluster, as the leader counts them."},
	{"raft_removeOldLogs", "summary", inMillis, "", "Time to empty the log after a snapshot was restored."},
	{"raft_replication_appendEntries_logs", "counter", asIs, "peer_id", "Entries that the leader sent to a node."},
	{"raft_replication_appendEntries_rpc", "summary", inMillis, "peer_id", "Time until a node answered the leader's entries."},
	{"raft_replication_heartbeat", "summary", inMillis, "peer_id", "Time until a node answered the leader's heartbeat."},
	{"raft_replication_installSnapshot", "summary", inMillis, "peer_id", "Time to send a node a snapshot."},
	{"raft_restore", "counter", asIs, "", "Backups that this node restored as leader."},
	{"raft_restoreUserSnapshot", "summary", inMillis, "", "Time to restore a backup."},
	{"raft_rpc_appendEntries", "summary", inMillis, "", "Time to handle the leader's entries."},
	{"raft_rpc_appendEntries_processLogs", "summary", inMillis, "", "Time to hand over what the leader says is committed."},
	{"raft_rpc_appendEntries_storeLogs", "summary", inMillis, "", "Time to write the leader's entries to the disk."},
	{"raft_rpc_installSnapshot", "summary", inMillis, "", "Time to take in the leader's snapshot."},
	{"raft_rpc_processHeartbeat", "summary", inMillis, "", "Time to handle the leader's heartbeat."},
	{"raft_rpc_requestPreVote", "summary", inMillis, "", "Time to say whether this node would vote for another."},
	{"raft_rpc_requestVote", "summary", inMillis, "", "Time to vote."},
	{"raft_snapshot_create", "summary", inMillis, "", "Time to make the file of a snapshot."},
	{"raft_snapshot_persist", "summary", inMillis, "", "Time to write a snapshot."},
	{"raft_snapshot_takeSnapshot", "summary", inMillis, "", "Time to take a snapshot, in all."},
	{"raft_state_candidate", "counter", asIs, "", "Times that this node became a candidate."},
	{"raft_state_follower", "counter", asIs, "", "Times that this node became a follower."},
	{"raft_state_leader", "counter", asIs, "", "Times that this node became the leader."},
	{"raft_thread_fsm_saturation", "summary", asIs, "", "Share of the time in which raft's goroutine that applies entries was busy, 0 to 1."},
	{"raft_thread_main_saturation", "summary", asIs, "", "Share of the time in which raft's main goroutine was busy, 0 to 1."},
	{"raft_transition_heartbeat_timeout", "counter", asIs, "", "Times that a follower missed its leader's heartbeats."},
	{"raft_transition_leader_lease_timeout", "counter", asIs, "", "Times that a leader gave up, since it had lost the majority."},
	{"raft_verify_leader", "counter", asIs, "", "Times that this node asked a majority whether it leads."},

	{"memberlist_degraded_probe", "counter", asIs, "", "Probes that were given more time, since this node itself was slow."},
	{"memberlist_degraded_timeout", "counter", asIs, "", "Nodes that were taken for dead before enough others had confirmed it."},
	{"memberlist_gossip", "summary", inMillis, "", "Time of a round of gossip."},
	{"memberlist_health_score", "gauge", asIs, "", "How slow this node takes itself to be; 0 for not at all."},
	{"memberlist_msg_alive", "counter", asIs, "", "News that a node is alive."},
	{"memberlist_msg_dead", "counter", asIs, "", "News that a node is dead."},
	{"memberlist_msg_suspect", "counter", asIs, "", "News that a node may be dead."},
	{"memberlist_node_instances", "gauge", asIs, "node_state", "Nodes by state, at the newest exchange with another node."},
	{"memberlist_probeNode", "summary", inMillis, "", "Time to probe a node."},
	{"memberlist_pushPullNode", "summary", inMillis, "", "Time to exchange all that is known with another node."},
	{"memberlist_queue_broadcasts", "summary", asIs, "", "News that wait to be spread."},
	{"memberlist_size_local", "gauge", inBytes, "", "Size of what this node sent in the newest exchange."},
	{"memberlist_size_remote", "summary", inBytes, "", "Size of what other nodes sent in exchanges."},
	{"memberlist_tcp_accept", "counter", asIs, "", "Connections that other nodes made for gossip."},
	{"memberlist_tcp_connect", "counter", asIs, "", "Connections that this node made for gossip."},
	{"memberlist_tcp_sent", "counter", inBytes, "", "Gossip that was sent over connections."},
	{"memberlist_udp_received", "counter", inBytes, "", "Gossip that came in packets."},
	{"memberlist_udp_sent", "counter", inBytes, "", "Gossip that was sent in packets."},
}
