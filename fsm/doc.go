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
//
// The comments in this package use these terms:
//
//   - A command's guard is the condition under which the command takes effect.
//   - A late repeat is a command that was proposed twice, and whose second copy commits after other commands.
//   - The journal is the list of a bot's committed events. An [Entry] is one event in it, and is pending while
//     handlers have yet to finish it. The entry's runner is the node process that runs those handlers.
//   - A shard's epoch counts its owners. A command from an earlier epoch is fenced, which means refused.
//   - A layout is a bot's number of shards.
//   - The rules are a version number that selects the effects of commands: see [KnownRules].
//   - The generation rises with each restore or recovery. Commands of an earlier generation are refused.
package fsm
