package consensus

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus/store"
)

// Raft is one node of a Raft group. Its methods are safe for concurrent use.
type Raft struct {
	opts  Options
	log   *zap.Logger
	hlog  *hcLogger
	raft  *raft.Raft
	wire  *wire
	fsm   *machineFSM
	logs  *logCache
	sizes *logSizes
	disk  *timedLog
	store *store.Store
	// parallel is the layer of logs that may still be writing in the background.
	parallel *parallelLog

	proposals *proposals
	lead      *leadership
	verify    *verifier
	elector   *elector
	snapshots *snapshotter
	commits   *commitKeeper
	// tenure is locked while this node restores a backup. Leadership transfers and member changes take the read lock.
	tenure sync.RWMutex
	// reloading is held while raft's settings are changed.
	reloading sync.Mutex
	slowVotes slowVotes

	// ctx ends when Close begins. wg counts this node's goroutines; rounds counts those that verify the leadership.
	// Once shut is set, spawn starts no more goroutines; gate guards shut.
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
	rounds sync.WaitGroup
	gate   sync.Mutex
	shut   bool

	fatalOnce sync.Once
	closeOnce sync.Once
	closeErr  error
	// live is set once raft runs. Raft calls the transport and the state machine before its constructor returns.
	live atomic.Pointer[raft.Raft]
}

// Open opens the stores, restores the newest snapshot, and starts the node. The node takes part in its cluster at once.
// A node that belongs to no cluster waits to be bootstrapped or added. Open starts goroutines, and Close stops them and
// waits for them.
func Open(o Options) (*Raft, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}
	r := &Raft{opts: o, log: o.Logger, hlog: newHCLogger(o.Logger)}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	st, err := o.openStore(r.hlog)
	if err != nil {
		r.cancel()
		return nil, errors.Join(err, o.Layer.Close())
	}
	if o.WrapStore != nil {
		o.WrapStore(st)
	}
	r.store = st
	if err := r.finishInterrupted(); err != nil {
		r.cancel()
		return nil, errors.Join(err, o.Layer.Close(), st.Close())
	}
	r.lead = newLeadership(r)
	r.verify = newVerifier(r)
	r.elector = newElector(r)
	r.snapshots = newSnapshotter(r)
	if err := r.start(); err != nil {
		r.cancel()
		return nil, errors.Join(err, r.wire.Close(), st.Close())
	}
	return r, nil
}

// finishInterrupted deals with what an earlier process has left half done.
func (r *Raft) finishInterrupted() error {
	if err := r.checkRestore(); err != nil {
		return err
	}
	if err := r.dropContradicted(); err != nil {
		return err
	}
	return r.undoHalfBootstrap()
}

// undoHalfBootstrap resets the term of a node that was killed during Bootstrap. Raft stores the term 1 before the first
// entry, and refuses another bootstrap from then on. No leader has that term, so the node has followed nobody.
func (r *Raft) undoHalfBootstrap() error {
	term, _ := r.store.Vote.GetUint64([]byte(keyTerm)) // 0 if there is none
	last, err := r.store.Log.LastIndex()
	if err != nil || term != 1 || last > 0 || r.store.Snapshots.Reach() > 0 {
		return err
	}
	return r.store.Vote.SetUint64([]byte(keyTerm), 0)
}

// keyTerm is the key under which raft stores the current term.
const keyTerm = "CurrentTerm"

// start wraps raft's log store in this package's layers, and starts raft. From raft down to the disk the layers are
// firstEntryHidden, logCache, tailLog, committedLog, parallelLog, logSizes, guardedLog and timedLog.
func (r *Raft) start() error {
	g := newGuard(r.opts.StoreTimeout, r.fatal)
	g.isNeeded = func() bool { return !r.othersCanGoOn() }
	inner := r.store.Log
	if r.opts.wrapLog != nil {
		inner = r.opts.wrapLog(inner)
	}
	r.disk = &timedLog{LogStore: inner, limit: r.opts.Timeouts.slowTrip()}
	applied := new(watermark)
	guarded := &guardedLog{guard: g, inner: r.disk, stored: r.opts.Metrics.StoredLogs, applied: applied.load}
	r.store.Follow(r.liveCommit)
	r.sizes = newLogSizes(guarded, r.store.Waste(), r.snapshots.noteProgress)
	r.parallel = &parallelLog{LogStore: r.sizes, needsFollower: r.needsFollower}
	stable := &guardedStable{g, timedVote{r.store.Vote, r}}
	r.commits = &commitKeeper{r: r, history: history{r.store, stable}}
	r.logs = newLogCache(tailLog{committedLog{r.parallel, r.commits}, r.store.Snapshots.Newest}, r.opts.CacheBytes)
	r.fsm = &machineFSM{
		machine: r.opts.Machine, applied: applied, newest: r.store.Snapshots.Newest,
		fatal: r.fatal, running: func() bool { return r.live.Load() != nil }, worked: r.snapshots.noteProgress,
		changed: r.opts.Applied,
	}
	addrs := &addresses{self: r.opts.ID, addr: r.opts.Addr, resolve: r.opts.Resolve, servers: r.Servers}
	r.wire = newWire(r.opts, r.hlog, addrs, r.replicating, r.follows, r.liveCommit)
	r.wire.voted = r.fitElectionTimeout
	r.wire.durable = r.parallel.durable
	r.fsm.committed = r.wire.push.poke
	rf, err := r.newRaft(&joinerStable{stable, r})
	if err != nil {
		return err
	}
	r.raft = rf
	r.live.Store(rf)
	return r.run(rf)
}

// newRaft creates raft, which restores the newest readable snapshot and then reads all entries above it. If a newer
// snapshot is damaged, the store hasn't verified the entries that this snapshot covers, and raft panics on a damaged
// entry. newRaft turns that panic into an error, which is safe because none of raft's goroutines runs yet.
func (r *Raft) newRaft(stable raft.StableStore) (_ *raft.Raft, err error) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		if cause, ok := p.(error); !ok || !errors.Is(cause, raft.ErrLogNotFound) {
			panic(p)
		}
		err = store.Damaged(store.PartLog, errors.Join(store.ErrBelowDamagedSnapshot, r.fsm.failed))
	}()
	snapshots := sendableSnapshots{r.store.Snapshots, r}
	rf, err := raft.NewRaft(r.config(), r.fsm, firstEntryHidden{r.logs, r}, stable, snapshots, r.wire)
	switch {
	case err == nil:
		return rf, nil
	case strings.Contains(err.Error(), "failed to load any existing snapshots"):
		return nil, store.Damaged(store.PartSnapshot, errors.Join(err, r.fsm.failed))
	}
	return nil, fmt.Errorf("can't start Raft: %w", errors.Join(err, r.fsm.failed))
}

// run starts this package's goroutines beside raft's.
func (r *Raft) run(rf *raft.Raft) error {
	r.fsm.applied.advance(rf.AppliedIndex())
	r.snapshots.scheduleNext()
	pieces, err := r.store.Pieces()
	r.sizes.opened(pieces)
	if err = errors.Join(err, r.checkLog()); err != nil {
		return errors.Join(err, r.fsm.failed, rf.Shutdown().Error())
	}
	r.proposals = newProposals(rf, r.opts, r.Disk)
	r.proposals.start()
	r.lead.start()
	r.elector.start()
	r.snapshots.start()
	r.wg.Go(r.watchStalls)
	r.wg.Go(r.watchSlowness)
	r.wire.wg.Go(func() { r.wire.pump(r.receive) })
	if r.soleVoter() {
		r.electSelf()
	}
	return nil
}

func (r *Raft) config() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.opts.ID)
	c.HeartbeatTimeout = r.opts.Timeouts.Heartbeat
	c.ElectionTimeout = r.opts.Timeouts.Election
	c.LeaderLeaseTimeout = r.opts.Timeouts.Lease
	c.CommitTimeout = r.opts.Timeouts.Commit
	c.MaxAppendEntries = maxEntries
	// One goroutine feeds raft, in order. Without a buffer raft would find one entry at a time, and sync each entry
	// alone.
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false
	// Raft's own trigger counts entries and is never reached; the snapshotter counts bytes.
	c.SnapshotThreshold = math.MaxUint64
	c.SnapshotInterval = time.Hour
	c.TrailingLogs = keepAll
	c.NoLegacyTelemetry = true
	c.Logger = r.hlog
	return c
}

// checkLog fails if entries are missing between the restored snapshot and the log: raft would panic when it needs one
// of them.
func (r *Raft) checkLog() error {
	first, err := r.logs.FirstIndex()
	if err != nil {
		return err
	}
	last, err := r.logs.LastIndex()
	if err != nil {
		return err
	}
	if at := r.raft.AppliedIndex(); first > at+1 && last > at {
		return store.Damaged(store.PartSnapshot,
			fmt.Errorf("%w: snapshot is at index %d, log starts at %d", ErrLogGap, at, first))
	}
	return r.store.Check(r.raft.AppliedIndex())
}

// fatal reports, once, why the process must end. It is called on raft's goroutines.
func (r *Raft) fatal(err error) {
	r.fatalOnce.Do(func() {
		if !errors.Is(err, ErrContradicted) { // that has a code of its own, and is no fault of the disk
			r.log.Error("fatal Raft error", zap.Error(err), zap.String("code", "consensus_fatal"))
		}
		r.opts.Fatal(err)
	})
}

// drainTimeout is how long Close waits for pending proposals: raft leaves some unanswered when it stops.
const drainTimeout = 250 * time.Millisecond

// closeTimeout is how long Close waits for raft's goroutines. They only hang if the disk or the machine does.
const closeTimeout = 5 * time.Second

// Close stops the node without handing leadership over: see TransferLeadership. It is idempotent. Proposals in flight
// get ErrUnknownOutcome.
func (r *Raft) Close() error {
	r.closeOnce.Do(func() { r.closeErr = r.close() })
	return r.closeErr
}

// close stops proposals, then the network, then raft, then closes the files. Raft waits for its requests in flight, so
// the network must go first, and raft uses the files until it has stopped.
func (r *Raft) close() error {
	r.hlog.close()
	r.proposals.drain(drainTimeout)
	r.gate.Lock()
	r.shut = true
	r.gate.Unlock()
	r.cancel()
	r.rounds.Wait() // a stopping raft may leave requests unanswered
	err := r.wire.Close()
	r.proposals.awaitApplied(func() bool { return r.fsm.applied.load() >= r.raft.CommitIndex() })
	stopped := make(chan error, 1)
	go func() {
		err := r.raft.Shutdown().Error()
		_ = r.parallel.wait() // the guard reports a failure
		stopped <- err
	}()
	select {
	case e := <-stopped:
		err = errors.Join(err, e)
	case <-time.After(closeTimeout):
		// The files stay open: a write may be in flight, and closing them would wait for it.
		r.proposals.abandon()
		return errors.Join(err, fmt.Errorf("raft did not stop within %v", closeTimeout))
	}
	r.proposals.abandon()
	r.wire.layer.wait()
	r.wg.Wait()
	return errors.Join(err, r.store.Close())
}

// ID returns the node's id.
func (r *Raft) ID() string { return r.opts.ID }

// Go runs f on a goroutine that Close waits for. The context ends when Close begins. It reports false if the node is
// closed.
func (r *Raft) Go(f func(context.Context)) bool { return r.spawn(&r.wg, func() { f(r.ctx) }) }

// spawn runs f on a goroutine of a group, unless the node is closed.
func (r *Raft) spawn(wg *sync.WaitGroup, f func()) bool {
	r.gate.Lock()
	defer r.gate.Unlock()
	if r.shut {
		return false
	}
	wg.Go(f)
	return true
}

// HasState reports whether this node already belongs to a cluster.
func (r *Raft) HasState() (bool, error) {
	has, err := raft.HasExistingState(r.logs, r.store.Vote, r.store.Snapshots)
	if err != nil {
		return false, fmt.Errorf("can't check for existing Raft state: %w", err)
	}
	return has, nil
}

// Bootstrap creates a cluster of this node alone, which then leads at once. It returns ErrHasState if the node already
// belongs to a cluster.
func (r *Raft) Bootstrap() error {
	conf := raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: raft.ServerID(r.opts.ID), Address: raft.ServerAddress(r.opts.Addr),
	}}}
	if err := r.raft.BootstrapCluster(conf).Error(); err != nil {
		return fmt.Errorf("bootstrap: %w", classify(err))
	}
	r.electSelf()
	return nil
}

// soleVoter reports whether this node is the only voter, so that no other node could lead.
func (r *Raft) soleVoter() bool {
	voters := 0
	self := false
	for _, s := range r.Servers() {
		if s.Voter {
			voters++
			self = self || s.ID == r.opts.ID
		}
	}
	return self && voters == 1
}

// electSelf starts an election now. If raft is busy, the election starts after the usual timeout.
func (r *Raft) electSelf() {
	ctx, cancel := context.WithTimeout(r.ctx, r.opts.Timeouts.Heartbeat)
	defer cancel()
	if err := r.wire.timeoutNow(ctx); err != nil {
		r.log.Debug("failed to start an immediate leader election", zap.Error(err))
	}
}
