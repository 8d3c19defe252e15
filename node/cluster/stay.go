package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
)

// When all machines reboot, the nodes without work would be the first to end. A worker's last events, and the files
// that it saves at its exit, could then no longer be committed.

const (
	// othersStopWithin is how much later than its own a node expects the stop of the node that runs a worker, as when
	// a script reboots one machine after the other.
	othersStopWithin = 5 * time.Second
	// stayAskTimeout bounds the question whether another node stays.
	stayAskTimeout = time.Second
)

// StayForWorkers keeps a stopping node running while the quorum needs it, and a worker on another node is ending or may
// be about to. It returns at the latest when ctx ends, or when the quorum is lost anyway.
//
// The caller has called Peers.BeginStop. Each node does that before it asks the others, so of two nodes that stop at
// the same moment, at least one knows of the other.
func (m *Member) StayForWorkers(ctx context.Context) {
	if runs, _ := m.otherWorkers(); !runs || !m.o.Peers.IsVoter() {
		return
	}
	voters, up, staying := m.countVoters(ctx)
	if staying > voters/2 || (up <= voters/2 && !m.o.Manager.Fresh()) {
		return
	}
	m.o.Log.Info("the quorum needs this node; staying while a worker on another node may have data to commit")
	begun := time.Now()
	fresh := begun
	m.await(ctx, func() bool {
		if m.o.Manager.Fresh() {
			fresh = time.Now()
		}
		runs, ends := m.otherWorkers()
		mayYetEnd := runs && time.Since(begun) < othersStopWithin
		hasLostQuorum := time.Since(fresh) >= moveTimeout
		return hasLostQuorum || (!ends && !mayYetEnd)
	})
	if runs, _ := m.otherWorkers(); runs && ctx.Err() == nil && m.o.Manager.Fresh() {
		m.leaveWorkersBehind(ctx)
	}
}

// leaveWorkersBehind tells the nodes of the workers that still run that the majority ends. It waits until they have
// recorded that only they will have the newest files, since a worker may yet be stopped, and save its data.
func (m *Member) leaveWorkersBehind(ctx context.Context) {
	m.o.Peers.AnnounceMajorityStop(ctx, m.o.Self)
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	m.await(ctx, func() bool {
		isRecorded := true
		m.o.State.View(func(s *fsm.State) {
			for _, name := range s.BotNames() {
				isRecorded = isRecorded && !s.MayStartWithoutLastSave(s.Bot(name))
			}
		})
		return isRecorded
	})
}

// otherWorkers reports whether any copy of a worker has been started through another node, and whether such a copy is
// on its way to its end. A copy leaves the state only after its files' last commit.
func (m *Member) otherWorkers() (runs, ends bool) {
	isStarted := func(cp *fsm.Copy) bool { return cp.Node != m.o.Self && cp.State > fsm.CopyOffered }
	isEnding := func(cp *fsm.Copy) bool { return isStarted(cp) && (cp.Leaving || cp.State == fsm.CopyStopping) }
	m.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			runs = runs || s.Bot(name).AnyWorkerCopy(isStarted)
			ends = ends || s.Bot(name).AnyWorkerCopy(isEnding)
		}
	})
	return runs, ends
}

// countVoters counts all voters, those that are up, and those of them that work and aren't stopping. This node is a
// voter that is up.
func (m *Member) countVoters(ctx context.Context) (voters, up, staying int) {
	ctx, cancel := context.WithTimeout(ctx, stayAskTimeout)
	defer cancel()
	all := slices.DeleteFunc(m.o.Raft.Servers(), func(s consensus.Server) bool { return !s.Voter })
	var answered, stay atomic.Int32
	m.o.Peers.Each(func(id, addr string) {
		if !slices.ContainsFunc(all, func(s consensus.Server) bool { return s.ID == id }) {
			return
		}
		report, err := m.o.Peers.AskReport(ctx, addr)
		if err != nil || report.ClusterID != m.o.ClusterID.Get() {
			return
		}
		answered.Add(1)
		if report.Fresh && !report.Stopping && int(stay.Add(1)) > len(all)/2 {
			cancel() // a silent node's answer would change nothing
		}
	})
	return len(all), int(answered.Load()) + 1, int(stay.Load())
}
