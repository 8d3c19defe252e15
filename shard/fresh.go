package shard

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/shard/protocol"
)

// A node keeps asking the leader whether it still leads. The node is fresh for Timing.Fresh after it has sent such a
// request, if the leader has answered it. Only a fresh node starts handlers and writes to Discord. So the leader can
// safely give away the shards of a node that it hasn't answered for longer than Timing.Fresh.

// freshUntil returns the time until which this node may act. Only answers to requests for freshness count, because the
// leader records those, and judges by them when a silent node has stopped acting. The answer to a proposal also proves
// that there is a leader, but the leader doesn't record it.
func (m *Manager) freshUntil() protocol.Time {
	if m.quiet.Load() {
		return 0
	}
	until := protocol.Time(m.fresh.Load())
	// The only voter can't be replaced. So a slow disk or a lack of processor time, which delays its answers to itself,
	// is no reason to stop acting.
	if now := m.now(); until != 0 && until < now+m.o.Timing.Fresh/2 && m.o.Cluster.LeadsAlone() {
		return now + m.o.Timing.Fresh
	}
	return until
}

// Quiet stops this node from acting: it is never fresh again, whatever a leader answers. It doesn't block.
func (m *Manager) Quiet() { m.quiet.Store(true) }

// Fresh reports whether a leader has answered this node recently. A node that is not fresh starts no handler, and
// writes nothing to Discord but the deferrals of interactions that it has begun.
func (m *Manager) Fresh() bool { return m.now() < m.freshUntil() }

// freshLoop keeps asking the leader whether it still leads: five times per Timing.Fresh, and ten times as often while
// this node isn't fresh and so can do nothing. A change of leadership cancels the request in flight, which might
// otherwise hang.
func (m *Manager) freshLoop() {
	lastRoundAt := m.now()
	for {
		now := m.now()
		if now-lastRoundAt > m.o.Timing.Unheard() { // a round takes well under Timing.Fresh if the process can run
			m.stalledAt.Store(int64(now))
		}
		lastRoundAt = now
		ctx, cancel := context.WithTimeout(m.ctx, m.o.Timing.Fresh/2)
		asked := make(chan struct{})
		go func() {
			defer close(asked)
			m.renewFresh(ctx)
		}()
		again := false
		select {
		case <-asked:
		case <-m.lead.changed:
			again = true
		}
		cancel()
		<-asked
		if again {
			continue
		}
		wait := m.o.Timing.Fresh / 5
		if !m.Fresh() {
			wait /= 10
		}
		select {
		case <-time.After(pause.Next(wait)):
		case <-m.lead.changed:
		case <-m.ctx.Done():
			return
		}
	}
}

// renewFresh sends one request for freshness. Freshness counts from when the request was sent, not from the answer.
func (m *Manager) renewFresh(ctx context.Context) {
	before := m.Fresh()
	sent := m.now()
	term := m.o.Cluster.Term()
	answer, err := m.send(ctx, "", message{Kind: msgFresh, Leaving: m.leaving.Load(), Quiet: !before, Term: term})
	if err == nil && !m.o.Cluster.Vouch(term) {
		err = errors.New("a leader election took place during the request")
	}
	if err == nil && !m.Fresh() {
		err = m.catchUp(ctx, answer, sent)
	}
	if err != nil {
		if before && !m.Fresh() {
			m.log.Warn("lost contact with the leader; pausing handlers and requests to discord",
				zap.String("code", "not_fresh"), zap.Error(err))
		}
		return
	}
	m.recordLeaderReply(answer)
	was := m.Fresh() // freshness may have expired while the request was in flight
	m.o.Observer.LeaderAnswered(!was)
	m.fresh.Store(int64(sent + m.o.Timing.Fresh))
	if !was {
		m.log.Info("this node is in contact with the leader, and can run handlers and send requests")
		m.wakeAll()
	}
}

// recordLeaderReply handles the part of a leader's answer that follows the log index: the list of nodes that the bots'
// first start waits for.
func (m *Manager) recordLeaderReply(answer []byte) {
	m.lead.leaderSeen()
	_, n := binary.Uvarint(answer)
	if n <= 0 {
		return
	}
	var waiting []string
	if rest := string(answer[n:]); rest != "" {
		waiting = strings.Split(rest, ",")
	}
	m.setWaiting(waiting)
}

// setWaiting notes the nodes that the bots' first start waits for.
func (m *Manager) setWaiting(ids []string) { m.waiting.Store(&ids) }

// Waiting returns the nodes that the bots' first start waits for, as the leader last said. It returns none once the
// bots have started.
func (m *Manager) Waiting() []string {
	if ids := m.waiting.Load(); ids != nil {
		return *ids
	}
	return nil
}

// catchUpGoal is the index that a node has to apply in order to become fresh. It holds for the answers that come before
// until. Only renewFresh uses it.
type catchUpGoal struct {
	index uint64
	until protocol.Time
}

// catchUp waits until this node has applied what the leader had applied when it answered. A node whose process was
// suspended gets the answer before it learns that its shards were given away meanwhile. Without the wait it would
// resume sessions that other nodes own by now. A node that is still fresh needn't wait, since the leader gives none of
// its shards away without its knowledge.
//
// For the same reason the first answer's index stays the goal, as long as the answers follow each other closely enough
// to keep a node fresh. A node with a slow disk is always behind the newest index, and would never be fresh again.
func (m *Manager) catchUp(ctx context.Context, answer []byte, sent protocol.Time) error {
	index, n := binary.Uvarint(answer)
	if n <= 0 {
		return errors.New("malformed response from the leader")
	}
	if m.now() >= m.catchUpGoal.until {
		m.catchUpGoal.index = index
	}
	m.catchUpGoal.until = sent + m.o.Timing.Fresh
	for {
		changed := m.o.Machine.Changed()
		if m.o.Machine.Index() >= m.catchUpGoal.index {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("not caught up with the leader: %w", context.Cause(ctx))
		}
	}
}

// wakeAll wakes every loop that may have been waiting for freshness.
func (m *Manager) wakeAll() {
	m.disp.mail.notify()
	m.notifyOwners()
}
