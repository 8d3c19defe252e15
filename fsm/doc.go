// Package fsm (not public API) is the replicated state machine of a cluster: nodes, and for
// every bot its shards with their gateway sessions, identify permits, journal,
// key-value store, configuration and caches.
//
// A log entry is a batch of commands. Each command is one type, with its encoding and its effect
// side by side; the table in command.go lists them all. A command whose guard fails changes
// nothing, and its Result says why. After an error the proposer can't know whether a command was
// applied, so every command is safe to propose again.
//
// Apply is total and deterministic. The package reads no clock, draws no random number, logs
// nothing, and knows neither Raft nor the network: the proposer puts such inputs into the command.
// Nor does it make decisions: package shard/protocol decides which node is granted what.
package fsm
