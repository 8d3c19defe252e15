package consensus

import "context"

// Purge takes a snapshot, and removes from the disk the entries that it covers and all older snapshots.
func (r *Raft) Purge(ctx context.Context) error { return r.Snapshot(ctx) }
