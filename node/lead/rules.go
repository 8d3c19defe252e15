package lead

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
)

// rulesCheck is how often a leader checks whether all nodes know newer rules.
const rulesCheck = time.Second

// followRules raises the rules in force once every node knows newer ones, while
// this node leads.
func (l *Leader) followRules(ctx context.Context) {
	pause.Every(ctx, rulesCheck, func(time.Time) { l.raiseRules(ctx) })
}

// raiseRules brings into force the newest rules that every node of the cluster knows. Dead nodes count,
// too: they may come back with their old version.
func (l *Leader) raiseRules(ctx context.Context) {
	// The rules must not rise between the check of a joiner's rules and its admission.
	l.Rules.Lock()
	defer l.Rules.Unlock()
	known, ok := l.KnownRules()
	inForce := uint64(0)
	l.State.View(func(s *fsm.State) { inForce = s.Rules })
	if !ok || known <= inForce {
		return
	}
	res, err := l.State.Propose(ctx, &fsm.Rules{N: known})
	if err == nil && res.Code == fsm.OK {
		l.Log.Info("every node knows newer rules; they are in force", zap.Uint64("rules", known), zap.Uint64("before", inForce))
	}
}

// KnownRules returns the newest rules that all nodes know, and false while a node is down.
func (l *Leader) KnownRules() (uint64, bool) {
	lowest := uint64(fsm.KnownRules)
	for _, s := range l.Raft.Servers() {
		if s.ID == l.ID {
			continue
		}
		m, ok := l.Members.Lookup(s.ID)
		if !ok || m.Status != membership.Alive {
			return 0, false
		}
		lowest = min(lowest, uint64(m.Rules))
	}
	return lowest, true
}
