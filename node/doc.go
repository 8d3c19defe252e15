// Package node (not public API) assembles one node: its storage, Raft, shards and bots. It closes each component
// before those that it uses. internal/process adds the servers around it.
//
//	       admin API, proxy
//	             |
//	shard.Manager --- fsm.Machine --- consensus.Raft --- log on disk
//	  |      |                             |
//	gateway  handlers, rest            transport (one port) --- membership
//
// It holds no rules: who may do what is decided in packages shard/protocol (ownership), membership
// (joining) and fsm (what a command does). The subpackages are the self-contained components of a node. None
// of them knows the Node: open.go, membership.go and reports.go hand each one the components or functions that
// it needs.
//
//	cluster    bootstraps, joins and leaves a cluster; admits and removes other nodes; the leader's duties
//	peers      finds the other nodes, keeps links to them and carries requests between them
//	keys       the node's certificate, the cluster's CA and secret, join tokens
//	clock      checks the wall clock against those of the other voters
//	bots       each bot's token, REST client and rate limiter
//	intents    gives a bot's sessions the intents that its worker asks for
//	shardops   operators' commands on shards: move, disconnect, connect, renew, reshard
//	backup     saves and restores backups; recovers a cluster that has lost its quorum
//	forget     erases data about people, on command and when it expires
//	status     what a node records about itself, and what counts as a problem; no I/O
//	report     collects status, history, diagnostics and state hashes from all nodes
//	errorlist  groups the bot's errors, and has the cluster replicate them
//	alert      tells a Discord webhook of new errors and of the cluster's health
//	logs       keeps what the node's workers print, and merges that of all nodes
//	why        keeps the stories of events, and explains what became of one
//
// Package filehistory is one too: it keeps every second's version of the workers' files, and finds it on any node.
//
// Package lab is no part of a node: it runs several in one process, for tests and `botnode dev`.
package node
