package guards

// storeGuards are those between raft and the disk: what was answered for is there,
// or the node takes no part.
func storeGuards() []guard {
	return []guard{
		{
			name: "store/failed", protects: "After a write that failed nothing is written, and nothing acknowledged, by this process.",
			file: "consensus/guard.go",
			cut:  "func (g *guard) write(op string, f func() error) error {\n\tif err := g.failed.Load(); err != nil {",
			with: "func (g *guard) write(op string, f func() error) error {\n\tif err := g.failed.Load(); err != nil && f == nil {",
			test: "TestGuardFailsOnceAndForEver",
		},
		{
			name: "store/parallel", protects: "The leader counts its copy of an entry only once that is on its disk.",
			file: "consensus/wire.go",
			cut:  "err == nil && n > 0 {",
			with: "err == nil && n < 0 {",
			test: "TestLeaderSyncsBesideItsFollowers",
		},
		{
			name: "store/hang", protects: "A node whose disk hangs ends, so that another leads.",
			file: "consensus/guard.go",
			cut:  "_ = g.fail(op, fmt.Errorf(\"%w: not finished after %v\", errStuck, g.limit))",
			with: "_ = errStuck",
			test: "TestStalledDiskEndsTheLeader",
		},
		{
			name: "store/late", protects: "A write that comes back after its time isn't acknowledged: the node has been given up for it.",
			file: "consensus/guard.go",
			cut:  "return *err // the write has returned after all, but the guard had already failed it",
			with: "return nil",
			test: "TestGuardEndsAHungWrite",
		},
		{
			name: "store/entry-sum", protects: "An entry of the log that was damaged is never applied nor sent to another node.",
			file: "consensus/store/sum.go",
			cut:  "if n < 0 || order.Uint64(l.Extensions[n:]) != entrySum(l, l.Extensions[:n]) {",
			with: "if n < 0 {",
			test: "TestEntriesKeepTheirSum",
		},
		{
			name: "store/extent", protects: "A log that is shorter than what was answered for isn't taken for one that a crash cut off.",
			file: "consensus/store/extent.go",
			cut:  "case max(last, snapshot) < e.Last:",
			with: "case max(last, snapshot) < e.Base:",
			pkg:  "consensus", test: "TestLastAppendIsMissed",
		},
		{
			name: "store/committed", protects: "A node that has restarted doesn't truncate entries that it has committed.",
			file: "consensus/committed.go",
			cut:  "max(r.fsm.applied.load(), r.store.Committed()); lo <= committed",
			with: "r.fsm.applied.load(); lo <= committed",
			test: "TestCommittedEntriesAreNotTruncated",
		},
		{
			name: "store/last-copy", protects: "A leader's snapshot doesn't replace committed entries that the leader lacks.",
			file: "consensus/committed.go",
			cut:  "return k.compare(req.RPCHeader, req.Term, k.r.opts.RPCTimeout)",
			with: "return nil",
			test: "TestSnapshotWaitsForTheComparison",
		},
		{
			name: "store/vote", protects: "A node that has lost its vote doesn't vote a second time.",
			file: "consensus/store/vote.go",
			cut:  "if errors.Is(err, os.ErrNotExist) && !known {",
			with: "if errors.Is(err, os.ErrNotExist) {",
			test: "TestVoteIsMissed",
		},
		{
			name: "store/vote-at-once", protects: "A crash doesn't give a new term's vote to the previous candidate.",
			file: "consensus/store/vote.go",
			cut:  "if string(key) == keyVoteTerm {",
			with: "if false {",
			test: "TestVoteIsOneWrite",
		},
		{
			name: "store/stall", protects: "A leader whose entries don't arrive steps down.",
			file: "consensus/stall.go",
			cut:  "r.wire.mute(mutedHeartbeats * r.opts.Timeouts.Heartbeat)",
			with: "",
			test: "TestStalledLeaderStepsDown",
		},
		{
			name:     "store/large-entry",
			protects: "An entry arrives over a line that needs longer for it than a timeout.",
			file:     "consensus/layer.go",
			cut:      "err = c.SetDeadline(next)",
			with:     "",
			test:     "TestLargeEntryOverAThinLine",
		},
		{
			name: "store/large-no-stall", protects: "A large entry on its way is not taken for a stall.",
			file: "consensus/progress.go",
			cut:  "receives := p.Installing || large",
			with: "receives := p.Installing || large && false",
			test: "TestLargeEntryOverAThinLine",
		},
		{
			name: "store/large-once", protects: "A large entry is not proposed again while it is being replicated.",
			file: "consensus/forward/run.go",
			cut:  " + time.Duration(f.bytes)*time.Second/slowestLine",
			with: "",
			test: "TestLargeEntryGetsMoreTime",
		},
		{
			name: "store/large-call", protects: "A follower's large entry isn't taken for a link that is silent.",
			file: "transport/frame.go",
			cut:  "			progress()\n",
			with: "",
			test: "TestLargeCallKeepsItsLink",
		},
		{
			name: "store/quiet-owner", protects: "An owner that the leader's answers don't reach loses its shards.",
			file: "shard/protocol/leader_quiet.go",
			cut:  "return now-quiet.roundSince > patience\n",
			with: "return false\n",
			test: "TestOwnerThatNeverBecomesFresh",
		},
		{
			name: "store/clock", protects: "Nothing falls due by a time that no majority has reached.",
			file: "node/clock/view.go",
			cut:  "if now.Sub(reached) > tolerance {",
			with: "if false {",
			test: "TestView",
		},
		{
			name: "store/checksum", protects: "A damaged file of the term and the vote isn't believed.",
			file: "internal/storage/durable/checked.go",
			cut:  "if string(rest) != sum(payload)+\"\\n\" {",
			with: "if len(rest) != len(sum(payload)+\"\\n\") {",
			test: "TestChecked", cheap: true,
		},
		{
			name: "store/snapshot-meta", protects: "A snapshot whose index or configuration was damaged isn't used.",
			file: "consensus/store/snapshots.go",
			cut:  "if err == nil && got != string(want) {",
			with: "if err == nil && len(got) != len(want) {",
			test: "TestSnapshotWithAnotherIndexIsLeftOut",
		},
	}
}

// chainGuards are those of commits that are proposed before their predecessors are applied.
func chainGuards() []guard {
	return []guard{
		{
			name: "chain/content", protects: "A link doesn't commit unless its keys hold what it has read.",
			file: "fsm/kvchain.go",
			cut:  "if ContentSum(exists, item.Value, item.Expires) != read.Sum {",
			with: "if ContentSum(exists, item.Value, item.Expires) != read.Sum && read.Key == \"\" {",
			test: "TestLinksOfAChain",
		},
		{
			name: "chain/order", protects: "A link doesn't commit before its predecessor.",
			file: "fsm/done.go",
			cut:  "if !b.predecessorsFinished(&c.Link) {",
			with: "if false {",
			test: "TestLinksOfAChain",
		},
		{
			name: "chain/turns", protects: "One node's chain doesn't keep another node from committing.",
			file: "internal/author/drafts/claims.go",
			cut:  "if d.now().Before(wait.until) {",
			with: "if false {",
			test: "TestChainStarvesNoOtherNode",
		},
	}
}

// restoreGuards are those of what replaces or compares a whole state.
func restoreGuards() []guard {
	return []guard{
		{
			name: "restore/mark", protects: "A node that led a restore which was cut off doesn't start on a state that no majority may have.",
			file: "consensus/restore.go",
			cut:  "return ErrRestoreUnfinished\n",
			with: "_ = ErrRestoreUnfinished\n",
			test: "TestRestoreOfADeposedLeader",
		},
		{
			name: "restore/drafts-running", protects: "No handler reads the writes of a run that a restore has ended.",
			file: "internal/author/drafts/drafts.go",
			cut:  "t.generation != d.current",
			with: "t.generation > d.current",
			test: "TestRestoreHidesARunningHandler",
		},
		{
			name: "restore/fence", protects: "The fences of locks go on rising after a restore.",
			file: "fsm/certificates.go",
			cut:  "b.fence = max(b.fence, had.fence)",
			with: "",
			test: "TestTransplantGivesNoFenceAgain",
		},
		{
			name: "restore/drafts", protects: "A handler doesn't wait for a commit that a restore has undone.",
			file: "internal/author/drafts/restore.go",
			cut:  "d.remove(q.items[0].txn)",
			with: "break",
			test: "TestHandlerIsPendingAgainAfterItsCommit/restore",
		},
		{
			name: "install/minority", protects: "A follower doesn't keep a restore that the cluster went on without.",
			file: "consensus/covered.go",
			cut:  "return r.endUncommitted(index, req.Term)",
			with: "return nil",
			test: "TestRestoreThatReachedAMinority",
		},
		{
			name: "install/stalled", protects: "A snapshot that stops arriving doesn't keep a follower from voting.",
			file: "consensus/layer.go",
			cut:  "c.inRequest || n > 0",
			with: "false",
			test: "TestVotesAfterASnapshotStopsArriving",
		},
		{
			name: "install/members", protects: "A snapshot doesn't undo a later change of members.",
			file: "consensus/covered.go",
			cut:  "if !has.Success && has.Term == req.Term {",
			with: "if req.LastLogIndex > r.raft.AppliedIndex() && has.Term == req.Term {",
			test: "TestMembersAboveASnapshot",
		},
		{
			name: "restore/bomb", protects: "A small backup that unpacks without end takes no node's memory.",
			file: "fsm/snapshot_read.go",
			cut:  "m.err = m.room(m.read)",
			with: "",
			test: "TestRoomForASnapshot",
		},
		{
			name: "restore/recover", protects: "No node starts on a directory whose recovery was cut off.",
			file: "node/backup/recover.go",
			cut:  "if p, err = readRecovery(dir); err == nil && p.begun() && !p.Done {",
			with: "if p, err = readRecovery(dir); err == nil && !p.begun() && p.Done {",
			pkg:  "node", test: "TestRecoveryIsCutOffAnywhere/in_clear",
		},
		{
			name: "restore/backup", protects: "No part of a damaged backup is read as if it were whole.",
			file: "internal/storage/backupfile/reader.go",
			cut:  "if order.Uint64(sum) != chunkSum(c.number, c.chunk) {",
			with: "if order.Uint64(sum) == 0 {",
			test: "TestChunksKeepTheirPlaces", cheap: true,
		},
		{
			name: "diverged/compare", protects: "A node compares what a majority has with what it has itself.",
			file: "fsm/statehash.go",
			cut:  "if own, ok := m.hashes.at(agreed.Index); ok && own.Digest != agreed.Digest {",
			with: "if own, ok := m.hashes.at(agreed.Index); ok && own.Index != agreed.Index {",
			test: "TestAMachineThatDiffersStops",
		},
		{
			name: "diverged/mark", protects: "A node that has stopped for its state can't be started on it again.",
			file: "membership/identity.go",
			cut:  "if rec.Diverged != \"\" &&",
			with: "if rec.Diverged == id &&",
			test: "TestADirectoryThatDivergedStaysShut",
		},
	}
}
