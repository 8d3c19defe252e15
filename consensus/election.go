package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// noticeSkew is how much later than the others a voter may notice a death. The likely winner waits this much longer
	// for the reports of voters that may be alive.
	noticeSkew = 50 * time.Millisecond
	// reportTimeout bounds one report to one voter.
	reportTimeout = 300 * time.Millisecond
	// drainMost bounds the wait until a dead leader's connections are drained, that is, until their last messages have
	// been read. If the leader is in fact alive, or only silent, its connections stay open, and the wait lasts the
	// whole of this time.
	drainMost = 100 * time.Millisecond
	// fireTimeout bounds the hand-over of TimeoutNow to raft's loop.
	fireTimeout = 50 * time.Millisecond
)

// LeaderLinkDead reports that a node's process has ended: its connection closed and a redial was refused, or a newer
// process answered. The method may also be called for a node that doesn't lead. It doesn't block.
func (r *Raft) LeaderLinkDead(id string) {
	r.elector.send(electorEvent{dead: id, term: r.Term()})
}

// NodeAlive reports that a node is up, again or for the first time. It doesn't block.
func (r *Raft) NodeAlive(id string) { r.elector.send(electorEvent{alive: id}) }

// HandleElection receives another voter's report and answers with this node's own, if it has one. It serves the
// requests that other nodes send through Options.Caller. from must be the authenticated id of the sender.
func (r *Raft) HandleElection(from string, req []byte) ([]byte, error) {
	if len(req) > 0 && req[0] == supportQuery {
		return r.answerSupport(req[1:])
	}
	if len(req) > 0 && req[0] == historyQuery {
		return r.commits.answer(req[1:])
	}
	if len(req) > 0 && req[0] == slowVoteNotice {
		return nil, r.noteSlowVote(req[1:])
	}
	rep, err := decodeReport(req)
	if err != nil {
		return nil, err
	}
	if rep.Voter != from {
		return nil, errReport
	}
	r.elector.send(electorEvent{report: rep})
	if own, ok := r.elector.ownReport(rep.Leader, rep.Term); ok {
		return own.encode(), nil
	}
	return nil, nil
}

// elector runs the fast election, which replaces a dead leader within milliseconds instead of after raft's timeout.
// Each voter that has lost the leader reports to the others how far its log goes. The elector collects these reports,
// asks decide whether this node is certain to win, and if so starts the election.
type elector struct {
	r *Raft
	// nudge holds one token if there may be something to do.
	nudge chan struct{}

	mu    sync.Mutex
	inbox []electorEvent
	// mine is this node's report, with which it answers other voters. It is empty until the end of the log is final.
	mine report

	// The fields below belong to run.

	// down holds the nodes that have died and aren't back. died holds, for each node, the term in which it last died.
	// Even after a restart, the node no longer leads that term.
	down    map[string]bool
	died    map[string]uint64
	reports map[string]report
	lost    loss             // the current loss, or zero
	losses  uint64           // counts the losses
	fired   uint64           // the highest term in which this node has started a fast election
	grace   <-chan time.Time // ends the wait for missing reports; nil while there is no such wait
}

// electorEvent tells of one of four things: a node has died (term is then this node's term), a node is back, a report
// has arrived, or the lost leader's connections are drained.
type electorEvent struct {
	dead, alive string
	term        uint64
	report      report
	drained     loss
}

// loss is one occasion on which this node lost its leader. number distinguishes two losses in one term, of which the
// first may have been a false alarm.
type loss struct {
	leader string
	term   uint64
	number uint64
}

func newElector(r *Raft) *elector {
	return &elector{
		r: r, nudge: make(chan struct{}, 1), down: make(map[string]bool), died: make(map[string]uint64),
		reports: make(map[string]report),
	}
}

func (e *elector) start() {
	if e.r.opts.Caller != nil {
		e.r.wg.Go(e.run)
	}
}

// send queues an event for run. It doesn't block.
func (e *elector) send(ev electorEvent) {
	if e.r.opts.Caller == nil {
		return
	}
	e.mu.Lock()
	e.inbox = append(e.inbox, ev)
	e.mu.Unlock()
	e.poke()
}

// poke makes run reevaluate. It is also called on a leader change, since the new leader may already be dead.
func (e *elector) poke() {
	select {
	case e.nudge <- struct{}{}:
	default:
	}
}

// ownReport returns this node's report on the loss of leader in term, if it has one that is still current.
func (e *elector) ownReport(leader string, term uint64) (report, bool) {
	e.mu.Lock()
	mine := e.mine
	e.mu.Unlock()
	if mine.Leader != leader || mine.Term != term {
		return report{}, false
	}
	if e.logChanged(mine) {
		e.poke() // run sends a new report
		return report{}, false
	}
	return mine, true
}

// logChanged reports whether the log has changed since the report r was made. That happens if the leader is in fact
// alive, or if its last request was read after the wait for the drain.
func (e *elector) logChanged(r report) bool {
	term, index := e.r.lastEntry()
	return term != r.LastTerm || index != r.LastIndex
}

// run is the elector's goroutine. It takes a step after each event, and regularly checks whether the leader has fallen
// silent.
func (e *elector) run() {
	look := time.NewTimer(0)
	defer look.Stop()
	for {
		graceOver := false
		select {
		case <-e.nudge:
			e.mu.Lock()
			events := e.inbox
			e.inbox = nil
			e.mu.Unlock()
			for _, ev := range events {
				e.handle(ev)
			}
		case <-e.grace:
			graceOver = true
		case <-look.C:
			if e.r.opts.Timeouts.Silence > 0 {
				look.Reset(e.nextCheck())
			}
		case <-e.r.ctx.Done():
			return
		}
		e.step(graceOver)
	}
}

// handle records what an event says.
func (e *elector) handle(ev electorEvent) {
	switch {
	case ev.dead != "":
		e.down[ev.dead] = true
		e.died[ev.dead] = max(e.died[ev.dead], ev.term)
		if ev.dead == e.lost.leader {
			e.lost = loss{} // report again: the leader may have appended since the last loss
		}
	case ev.alive != "":
		delete(e.down, ev.alive)
	case ev.report.Voter != "":
		e.reports[ev.report.Voter] = ev.report
	case ev.drained.number > 0 && ev.drained == e.lost && e.leaderGone(e.r.Leader()):
		e.broadcastReport()
	}
}

// leaderGone reports whether the leader is known to have died in its term, or has been silent for too long. A silent
// leader's connections stay open, so the wait for their drain lasts the whole of drainMost. If the leader only seemed
// silent because this process was paused, its waiting heartbeats are read during that time, and end the silence.
func (e *elector) leaderGone(l Leader) bool {
	if e.leaderDied(l) {
		return true
	}
	limit := e.r.opts.Timeouts.Silence
	return limit > 0 && time.Since(e.r.raft.LastContact()) >= limit
}

func (e *elector) leaderDied(l Leader) bool { return e.down[l.ID] || l.Term <= e.died[l.ID] }

// nextCheck returns how long to wait until the leader's silence is checked again: until the next pause.Beat, or until
// the silence will have lasted too long, whichever comes first.
func (e *elector) nextCheck() time.Duration {
	wait := pause.Next(pause.Beat)
	if left := e.r.opts.Timeouts.Silence - time.Since(e.r.raft.LastContact()); left > 0 {
		return min(wait, left)
	}
	return wait
}

// step records a new loss of the leader, if any, and acts on the verdict of decide.
func (e *elector) step(graceOver bool) {
	leader := e.r.Leader()
	if !leader.Known || leader.ID == e.r.opts.ID || !e.leaderGone(leader) {
		// While this node has a leader, it drops the reports of others. By the time that it loses the leader, those
		// reports may be outdated, and two nodes could each expect to win. Nothing is lost: when this node sends its
		// own report, the others answer with their current ones.
		e.grace = nil
		e.lost = loss{}
		clear(e.reports)
		e.setOwn(report{})
		return
	}
	if own, told := e.reports[e.r.opts.ID]; told && e.logChanged(own) {
		e.lost = loss{}
	}
	e.noteLeaderLost(leader)
	switch decide(e.view(leader)) {
	case fire:
		e.campaign(leader)
	case hold:
		if graceOver {
			e.campaign(leader)
		} else if e.grace == nil {
			e.grace = time.After(drainMost + noticeSkew)
		}
	case abstain:
		e.grace = nil
	}
}

// noteLeaderLost records that this node lost its leader. Unread messages from the leader could still extend the log
// and make the report stale, so the report waits until the leader's connections are drained.
func (e *elector) noteLeaderLost(leader Leader) {
	if e.lost.leader == leader.ID && e.lost.term == leader.Term {
		return
	}
	e.losses++
	at := loss{leader: leader.ID, term: leader.Term, number: e.losses}
	e.lost = at
	delete(e.reports, e.r.opts.ID)
	e.setOwn(report{})
	drained := e.r.wire.layer.drained(leader.ID)
	died := e.leaderDied(leader)
	e.r.wg.Go(func() {
		e.r.announceSlowVote(at) // before the report, on which a candidate acts
		select {
		case <-drained:
		case <-time.After(drainMost):
			// An append may be waiting for the disk. Until the append ends, this node can neither vote nor stand for
			// election, so wait for it. But don't wait if the leader is only silent: raft counts the append's end as
			// contact with the leader, so the silence would begin anew.
			if died && !e.r.wire.flush() {
				return
			}
		case <-e.r.ctx.Done():
			return
		}
		e.send(electorEvent{drained: at})
	})
}

// broadcastReport builds this node's report and sends it to the other voters. From then on the node compares the
// others' reports with the position that it has reported, not with its current log.
func (e *elector) broadcastReport() {
	own := report{Leader: e.lost.leader, Term: e.lost.term, Voter: e.r.opts.ID}
	own.LastTerm, own.LastIndex = e.r.lastEntry()
	e.reports[own.Voter] = own
	e.setOwn(own)
	e.r.log.Info("leader lost", zap.String("leader", own.Leader), zap.Uint64("term", own.Term),
		zap.Uint64("last_index", own.LastIndex))
	for _, s := range e.r.Servers() {
		if s.Voter && s.ID != own.Voter && s.ID != own.Leader {
			e.r.wg.Go(func() { e.sendReport(s, own) })
		}
	}
}

func (e *elector) setOwn(own report) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.mine = own
}

// sendReport sends the report to one voter, whose answer is a report, too.
func (e *elector) sendReport(s Server, own report) {
	ctx, cancel := context.WithTimeout(e.r.ctx, reportTimeout)
	defer cancel()
	answer, err := e.r.opts.Caller.Call(ctx, e.r.addrOf(s.ID, s.Addr), own.encode())
	if err != nil {
		e.r.log.Debug("failed to notify a voter that the leader is unreachable",
			zap.String("peer", s.ID), zap.Error(err))
		return
	}
	if len(answer) == 0 {
		return
	}
	if theirs, err := decodeReport(answer); err == nil && theirs.Voter == s.ID {
		e.send(electorEvent{report: theirs})
	}
}

// view collects the facts that decide needs.
func (e *elector) view(leader Leader) view {
	var voters []string
	for _, s := range e.r.Servers() {
		if s.Voter {
			voters = append(voters, s.ID)
		}
	}
	slices.Sort(voters)
	return view{
		Self: e.r.opts.ID, Leader: leader.ID, Term: leader.Term, Follower: e.r.raft.State() == raft.Follower,
		Voters: voters, Reports: e.reports, Down: e.down, Fired: e.fired,
	}
}

// campaign starts an election, at most once for each term of a dead leader. If the election fails, raft's timeouts take
// over.
func (e *elector) campaign(leader Leader) {
	e.fired = leader.Term
	e.grace = nil
	ctx, cancel := context.WithTimeout(e.r.ctx, fireTimeout)
	defer cancel()
	if err := e.r.wire.timeoutNow(ctx); err != nil {
		e.r.log.Warn("failed to start an immediate leader election; waiting for Raft's election timeout instead",
			zap.Error(err), zap.String("code", "fast_election"))
		return
	}
	e.r.log.Info("fast election", zap.String("dead", leader.ID), zap.Uint64("term", leader.Term))
}
