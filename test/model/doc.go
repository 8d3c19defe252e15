// Package model is a deterministic simulation of the protocols that decide who owns a shard and who runs an event.
//
// It runs the real rules: an fsm.Machine on every node, and from shard/protocol an Owner for every node and shard,
// Lanes on every node, and a Leader for every term. Around them it simulates their surroundings: clocks that are never
// compared, a network that loses, delays, repeats and reorders messages, a log whose leader changes, processes that
// die, restart and freeze, and a Discord with several sessions for a shard. Clients of the proxy connect to whatever
// node they reach, operators disconnect shards and restore backups, programs write to the store under locks, and
// worker/protocol runs scripted programs.
//
// One run of the simulation is a history. A seed determines the history, so the same seed gives the same history again.
//
// An oracle applies the log beside the nodes, one command at a time, and checks every step against the invariants of
// the design. These are I1 to I9, I10 for what clients are sent, I11 for writes and locks, I12 for the order in which
// handlers get messages, and W1 to W23 for workers. docs/design/model.md describes them.
//
// The package models no Raft, no socket and no JSON, which have tests of their own. Nor does it model the limiter of
// REST requests or the fast election. Packages rest (TestClusterExceedsNoLimit) and consensus (TestElectionInTime) test
// those on a virtual clock.
package model
