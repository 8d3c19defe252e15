// Package fsm (not public API) is the replicated state machine of a cluster: nodes, and for
// every bot its shards with their gateway sessions, identify permits, journal,
// key-value store, configuration and caches.
//
// A log entry is a batch of commands. Each command is one type, with its encoding and its effect
// side by side; one table lists them all. A command whose guard fails changes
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
//
// # Files
//
// The core of a cluster:
//
//   - Nodes: nodes.go, nodediscord.go, nodedisk.go, outdated.go, handlers.go, placement.go, leadership.go
//   - Shards: shards.go, shardset.go, shardreturn.go, pins.go, manual.go, growth.go
//   - Gateway sessions: events.go, fragments.go, permits.go, reidentify.go, presence.go, succession.go, fingerprint.go
//   - The journal: journal.go, audience.go, skips.go, readers.go, backlog.go, done.go, fail.go, yield.go,
//     deadletters*.go, reasons.go
//   - The store: kv*.go, expiry.go, ranking.go, locks.go, ticks*.go, timers*.go
//   - Caches: arrival*.go, invitations.go, repair.go, sweep.go
//   - Bots: config*.go, removal.go, held.go, alertwebhook.go, heartbeat.go
//
// The machine itself:
//
//   - The state: state.go, view.go, tree.go
//   - Commands: command*.go, kind.go, rules.go, result.go, batch.go, codec.go, wire.go, quote.go
//   - Applying the log: machine.go, changes.go, effort.go
//   - Snapshots and the digest: snapshot*.go, metadata.go, extensions.go, digest.go, statehash.go
//   - Backups and restores: backups.go, renewal.go, strip.go
//
// Further parts of the state:
//
//   - Requests to Discord: remembered_answers*.go, step_names.go, interactions.go, deferrals.go
//   - The proxy's clients: client*.go
//   - Certificates and tokens: certificates*.go, admintokens.go, logins.go, bottokens.go
//   - Erasures: erase*.go
//   - The list of errors, and the verdict on new code: errorlist*.go, distinct.go, trial.go
//
// Workers:
//
//   - Copies and their events: worker.go, consumer*.go, checkpoints.go
//   - Where a worker runs: workernodes.go, workerhome*.go, workerdisk.go, workerhandicap.go
//   - Parts: workerparts*.go, shardlist.go
//   - Files, releases, variables and execs: files*.go, releases*.go, env*.go, execs*.go
package fsm
