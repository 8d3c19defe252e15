package lead

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
	"github.com/botnode/botnode/membership"
)

// rulesCheck is how often a leader checks whether all nodes know newer rules.
const rulesCheck = time.Second

// holdTag carries a node's Options.HoldRules in gossip. The replicated state can't carry it: the
// previous version has to read that.
const holdTag = "hold_rules"

// HoldTags returns the tags by which a node tells every leader the rules that it holds; 0 for none.
func HoldTags(rules uint64) map[string]string {
	if rules == 0 {
		return nil
	}
	return map[string]string{holdTag: strconv.FormatUint(rules, 10)}
}

// followRules raises the rules in force once every node knows newer ones, while
// this node leads.
func (l *Leader) followRules(ctx context.Context) {
	pause.Every(ctx, rulesCheck, func(time.Time) { l.raiseRules(ctx) })
}

// raiseRules brings into force the newest rules that every node of the cluster knows and none holds
// back. Dead nodes count, too: they may come back with their old version.
func (l *Leader) raiseRules(ctx context.Context) {
	// The rules must not rise between the check of a joiner's rules and its admission.
	l.Rules.Lock()
	defer l.Rules.Unlock()
	if known, all := l.KnownRules(); all {
		_ = l.bringIntoForce(ctx, min(known, l.RulesLimit())) // the next check tries again
	}
}

// bringIntoForce raises the rules, unless those or newer ones are in force. l.Rules is locked.
func (l *Leader) bringIntoForce(ctx context.Context, rules uint64) error {
	inForce := uint64(0)
	l.State.View(func(s *fsm.State) { inForce = s.Rules })
	if rules <= inForce {
		return nil
	}
	res, err := l.State.Propose(ctx, &fsm.Rules{N: rules})
	if err != nil {
		return err
	}
	if res.Code != fsm.OK {
		return fmt.Errorf("%w: %s", admin.ErrRefused, res.Msg)
	}
	l.Log.Info("every node knows newer rules; they are in force", zap.Uint64("rules", rules), zap.Uint64("before", inForce))
	return nil
}

// Finalize brings the rules of this version into force, although nodes hold them back. Only the
// leader may call it.
func (l *Leader) Finalize(ctx context.Context) error {
	l.Rules.Lock()
	defer l.Rules.Unlock()
	if err := l.Upgraded(); err != nil {
		return err
	}
	return l.bringIntoForce(ctx, fsm.KnownRules)
}

// Upgraded returns an error unless all nodes are up and know the rules of this version.
func (l *Leader) Upgraded() error {
	switch known, all := l.KnownRules(); {
	case !all:
		err := fmt.Errorf("%w: a node is down that may not know rules %d", admin.ErrRefused, fsm.KnownRules)
		return admin.WithHint(err, "start or remove the nodes that are down")
	case known < fsm.KnownRules:
		err := fmt.Errorf("%w: a node knows rules %d only, not %d", admin.ErrRefused, known, fsm.KnownRules)
		return admin.WithHint(err, "upgrade all nodes first: `botnode node list` shows their versions")
	}
	return nil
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

// Holds returns the rules that nodes of the cluster hold, by node.
func (l *Leader) Holds() map[string]uint64 {
	holds := make(map[string]uint64)
	for _, s := range l.Raft.Servers() {
		m, _ := l.Members.Lookup(s.ID)
		if rules, err := strconv.ParseUint(m.Tags[holdTag], 10, 64); err == nil && s.ID != l.ID {
			holds[s.ID] = rules
		}
	}
	if l.HoldRules > 0 {
		holds[l.ID] = l.HoldRules
	}
	return holds
}

// RulesLimit returns the newest rules that may come into force without an operator's command.
func (l *Leader) RulesLimit() uint64 {
	limit := uint64(fsm.KnownRules)
	for _, rules := range l.Holds() {
		limit = min(limit, rules)
	}
	return limit
}
