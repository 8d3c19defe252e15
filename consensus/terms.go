package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/internal/base/varint"
)

// support records when this node last supported a leader, which means that it did something that the leader may count
// toward a majority: it received the leader's request, vouched for the leader (see Raft.Vouch), or verified its own
// leadership. Each act is recorded before it takes effect. A new leader uses these records to learn when its
// predecessors stopped leading: see Raft.EarlierTermsEnded.
type support struct {
	mu   sync.Mutex
	term uint64    // the highest term that was supported
	at   time.Time // when that term was last supported
	// earlier is when any lower term was last supported. It begins as the time of the process's start, because the
	// process doesn't know what the node's previous process did.
	earlier time.Time
}

func newSupport() *support {
	now := time.Now()
	return &support{at: now, earlier: now}
}

// note records support for the leader of a term.
func (s *support) note(term uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if term < s.term {
		s.earlier = now
		return
	}
	if term > s.term && s.at.After(s.earlier) {
		s.earlier = s.at
	}
	s.term = term
	s.at = now
}

// before returns a time after which no leader of a term below the given one was supported.
func (s *support) before(term uint64) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term < term && s.at.After(s.earlier) {
		return s.at
	}
	return s.earlier
}

// Vouch reports whether this node is still in a term, and records that it supports the term's leader. A node that has
// sent its term to the leader calls Vouch before it relies on the answer. The leader may have counted that request as
// the node's support (see Vouched), and a later leader has to learn how long such support lasted (see
// EarlierTermsEnded).
//
// Vouch reports false while the node's state may come from an earlier leader's failed restore.
func (r *Raft) Vouch(term uint64) bool {
	r.wire.support.note(term)
	_, snapshotTerm := r.store.Snapshots.LastEntry()
	if r.Term() != term {
		return false
	}
	return snapshotTerm == term || r.snapshotCommitted()
}

// Vouched is called on a leader that has got a request in which the voter id names term as its own. It reports whether
// this node certainly led in that term when the request was sent. That is known without asking anybody if the two nodes
// are a majority of the voters: neither had voted in a later term by then, so no later leader existed. If Vouched
// reports false, the caller asks VerifyTerm.
func (r *Raft) Vouched(id string, term uint64) bool {
	if id == r.opts.ID || !r.verify.recent(2*r.opts.Timeouts.Pace) {
		return false // a leader whose main loop hangs must still stop answering
	}
	voters := 0
	inTerm := 0
	for _, s := range r.Servers() {
		if !s.Voter {
			continue
		}
		voters++
		if s.ID == id || s.ID == r.opts.ID {
			inTerm++
		}
	}
	r.wire.support.note(term)
	return 2*inTerm > voters && r.lead.leads(term)
}

// supportQuery is the first byte of a request in which a new leader asks a voter when it last supported an earlier
// leader. The new term follows as a uvarint. The answer is the number of nanoseconds since that support.
const supportQuery = 2

var errEarlierTerm = errors.New("this node hasn't seen the latest leader election yet")

// EarlierTermsEnded returns, on the established leader of term, a time after which no earlier leader has begun a
// successful check of its leadership.
//
// It asks a majority of the voters when they last supported an earlier leader, and returns the latest answer. That
// suffices because a successful check needs a majority too, so at least one of the voters that answer has supported it.
// And a voter that has reached term supports no earlier leader any more.
func (r *Raft) EarlierTermsEnded(ctx context.Context, term uint64) (time.Time, error) {
	voters := r.lead.electorate(term)
	if len(voters) == 0 || r.opts.Caller == nil {
		return time.Time{}, ErrNotLeader
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	type answer struct {
		at  time.Time
		err error
	}
	answers := make(chan answer, len(voters))
	for _, s := range voters {
		asking.Go(func() {
			at, err := r.askSupport(ctx, s, term)
			answers <- answer{at, err}
		})
	}
	var (
		latest time.Time
		failed error
	)
	missing := len(voters)/2 + 1
	for range voters {
		a := <-answers
		if a.err != nil {
			failed = errors.Join(failed, a.err)
			continue
		}
		if a.at.After(latest) {
			latest = a.at
		}
		missing--
		if missing == 0 {
			return latest, nil
		}
	}
	return time.Time{}, fmt.Errorf(
		"can't find out when the previous leader was last active, because too few voters answered: %w", failed)
}

// askSupport returns when a voter last supported the leader of a term below the given one, by this node's clock. The
// answer's time in transit makes the result later than the truth, which is the safe side.
func (r *Raft) askSupport(ctx context.Context, s Server, term uint64) (time.Time, error) {
	if s.ID == r.opts.ID {
		return r.wire.support.before(term), nil
	}
	answer, err := r.opts.Caller.Call(ctx, r.addrOf(s.ID, s.Addr), binary.AppendUvarint([]byte{supportQuery}, term))
	if err != nil {
		return time.Time{}, fmt.Errorf("%s: %w", s.ID, err)
	}
	d := varint.Reader{Rest: answer}
	ago := time.Duration(d.Uint(63)) //nolint:gosec // 63 bits
	if d.Bad {
		return time.Time{}, fmt.Errorf("%s: %w", s.ID, errReport)
	}
	return time.Now().Add(-ago), nil
}

// answerSupport answers a supportQuery, given without its first byte.
func (r *Raft) answerSupport(query []byte) ([]byte, error) {
	d := varint.Reader{Rest: query}
	term := d.Uint(64)
	if d.Bad || len(d.Rest) != 0 {
		return nil, errReport
	}
	if r.Term() < term {
		return nil, errEarlierTerm
	}
	ago := time.Since(r.wire.support.before(term))
	return binary.AppendUvarint(nil, uint64(ago)), nil //nolint:gosec // the clock is monotonic
}
