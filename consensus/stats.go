package consensus

import (
	"strconv"

	"github.com/botnode/botnode/consensus/store"
)

// LogStore returns the kind of this node's log store, or "" if the log is in memory.
func (r *Raft) LogStore() store.Kind { return r.store.Kind() }

// Term returns the current term.
func (r *Raft) Term() uint64 { return r.raft.CurrentTerm() }

// CommitIndex returns the highest index known to be committed.
func (r *Raft) CommitIndex() uint64 { return r.raft.CommitIndex() }

// AppliedIndex returns the highest index whose effect is in the machine's state.
func (r *Raft) AppliedIndex() uint64 { return r.fsm.applied.load() }

// LastIndex returns the last index in the log.
func (r *Raft) LastIndex() uint64 { return r.raft.LastIndex() }

// lastEntry returns the position of this node's log, as a vote compares it.
func (r *Raft) lastEntry() (term, index uint64) {
	stats := r.raft.Stats()
	number := func(key string) uint64 {
		n, _ := strconv.ParseUint(stats[key], 10, 64) // raft formats these itself
		return n
	}
	if snapshot := number("last_snapshot_index"); snapshot > number("last_log_index") {
		return number("last_snapshot_term"), snapshot
	}
	return number("last_log_term"), number("last_log_index")
}
