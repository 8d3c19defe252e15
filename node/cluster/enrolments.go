package cluster

import (
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// enrolGrace is how long a machine with a new certificate has to become a member. A joining node asks for admission
// right after it has got its certificate, and its join times out sooner than this.
const enrolGrace = 10 * time.Minute

// enrolCheck is how often a leader looks for such machines.
const enrolCheck = time.Second

// enrolment identifies one grant of a certificate.
type enrolment struct {
	id     string
	number uint64
}

// followEnrolments revokes the certificates of machines that were never admitted, while this node leads. Otherwise a
// rotation of the cluster's secrets would wait for those machines, as it does for every holder of a certificate.
func (l *Leader) followEnrolments(ctx context.Context, term uint64) {
	if !l.o.Keys.Enabled() {
		return
	}
	since := make(map[enrolment]time.Time)
	pause.Every(ctx, enrolCheck, func(now time.Time) {
		for _, e := range overdue(since, l.unusedEnrolments(), now, time.Duration(l.grace.Load())) {
			l.revokeEnrolment(ctx, term, e)
		}
	})
}

// overdue returns the unused enrolments that have lasted for grace or longer. since holds when each was first
// seen.
func overdue(since map[enrolment]time.Time, unused []enrolment, now time.Time, grace time.Duration) (out []enrolment) {
	maps.DeleteFunc(since, func(e enrolment, _ time.Time) bool { return !slices.Contains(unused, e) })
	for _, e := range unused {
		if _, seen := since[e]; !seen {
			since[e] = now
		}
		if now.Sub(since[e]) >= grace {
			out = append(out, e)
		}
	}
	return out
}

// unusedEnrolments returns the holders of certificates that aren't in Raft's configuration.
func (l *Leader) unusedEnrolments() (out []enrolment) {
	servers := l.o.Raft.Servers()
	l.o.State.View(func(s *fsm.State) {
		for _, id := range s.Trust().Members() {
			if !slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == id }) {
				m, _ := s.Trust().Member(id)
				out = append(out, enrolment{id, m.Enrolment})
			}
		}
	})
	return out
}

// revokeEnrolment revokes an unused certificate. joinMu blocks admissions meanwhile, and the entry is
// proposed in this term only, so no later leader can have admitted the machine before the entry.
func (l *Leader) revokeEnrolment(ctx context.Context, term uint64, e enrolment) {
	if !l.member.joinMu.TryLock() {
		return // a join is in progress; retry at the next tick
	}
	defer l.member.joinMu.Unlock()
	if !slices.Contains(l.unusedEnrolments(), e) {
		return
	}
	if err := l.proposeInTerm(ctx, term, &fsm.Forget{ID: e.id}); err != nil {
		return // retried by this leader or the next
	}
	l.o.Log.Warn("revoked the certificate of a node that never finished joining",
		zap.String("code", "enrolment_forgotten"), zap.String("joiner", e.id), zap.Uint64("enrolment", e.number))
}
