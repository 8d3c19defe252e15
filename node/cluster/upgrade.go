package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/operator/problem"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node/peers"
)

// The rules are the version of the cluster's data format and of its commands' effects. They rise once every node knows
// the newer ones. With --hold-rules a node keeps them down, so that the cluster can still go back to its previous
// version.

// rulesCheck is how often a leader checks whether all nodes know newer rules.
const rulesCheck = time.Second

// holdTag carries a node's Options.HoldRules in gossip. The replicated state can't carry that value, because the
// previous version has to be able to read the state.
const holdTag = "hold_rules"

// HoldTags returns the gossip tags by which a node tells every leader its --hold-rules. It returns none for 0, which
// means no limit.
func HoldTags(rules uint64) map[string]string {
	if rules == 0 {
		return nil
	}
	return map[string]string{holdTag: strconv.FormatUint(rules, 10)}
}

// raiseOldRules brings fsm.OldestRules into force if the data is from an older version. Holds and nodes that are down
// don't prevent that, since this version can do nothing under older rules. It fails while an older node runs, which
// would stop at the new rules.
func (l *Leader) raiseOldRules(ctx context.Context) error {
	var inForce, generation uint64
	l.o.State.View(func(s *fsm.State) {
		inForce = s.Rules
		generation = s.Generation
	})
	if inForce >= fsm.OldestRules {
		return nil
	}
	older, majorityIsNewer := l.findOlderNode()
	if older != "" {
		l.o.Log.Warn("a node runs a version of botnode that is too old to work with this one",
			zap.String("code", "rules_too_old"), zap.String("older", older), zap.String("hint", problem.HintOldRules))
		// The older nodes can keep the bots running, but only under a leader of their own.
		return errors.Join(errOlderNode, l.o.Raft.TransferLeadership(ctx, older))
	}
	if !majorityIsNewer {
		return errOlderNode
	}
	raise := fsm.EncodeBatch([][]byte{fsm.Encode(generation, &fsm.Rules{N: fsm.OldestRules})})
	if _, _, err := l.o.Raft.Propose(raise).Wait(ctx); err != nil {
		return err
	}
	l.o.Log.Info("upgraded the cluster's data format (rules version) to the oldest that this version supports",
		zap.Uint64("rules", fsm.OldestRules), zap.Uint64("before", inForce))
	return nil
}

var errOlderNode = errors.New("the other nodes may run an older version")

// findOlderNode returns a running node that doesn't know fsm.OldestRules, or "". Gossip may not have found all nodes
// yet, so it also reports whether a majority of the voters is seen to know those rules.
func (l *Leader) findOlderNode() (older string, majorityIsNewer bool) {
	var voters, newer int
	for _, s := range l.o.Raft.Servers() {
		m, isKnown := l.o.Gossip.Lookup(s.ID)
		isRunning := isKnown && m.Status == membership.Alive
		if isRunning && m.Rules < fsm.OldestRules {
			return s.ID, false
		}
		if !s.Voter {
			continue
		}
		voters++
		if isRunning || s.ID == l.o.Self.ID {
			newer++
		}
	}
	return "", 2*newer > voters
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
	l.member.admissionMu.Lock()
	defer l.member.admissionMu.Unlock()
	if known, all := l.KnownRules(); all {
		_ = l.activateRules(ctx, min(known, l.RulesLimit())) // the next check tries again
	}
}

// activateRules raises the rules, unless those or newer ones are in force. Member.admissionMu is held.
func (l *Leader) activateRules(ctx context.Context, rules uint64) error {
	inForce := uint64(0)
	l.o.State.View(func(s *fsm.State) { inForce = s.Rules })
	if rules <= inForce {
		return nil
	}
	res, err := l.o.State.Propose(ctx, &fsm.Rules{N: rules})
	if err != nil {
		return err
	}
	if res.Code != fsm.OK {
		return fmt.Errorf("%w: %s", errs.ErrRefused, res.Msg)
	}
	l.o.Log.Info("upgraded the cluster's data format (rules version), now that all nodes support the new one",
		zap.Uint64("rules", rules), zap.Uint64("before", inForce))
	return nil
}

// finalize brings the rules of this version into force, although nodes hold them back. Only the
// leader may call it.
func (l *Leader) finalize(ctx context.Context) error {
	l.member.admissionMu.Lock()
	defer l.member.admissionMu.Unlock()
	if err := l.checkUpgraded(); err != nil {
		return err
	}
	return l.activateRules(ctx, fsm.KnownRules)
}

// checkUpgraded returns an error unless all nodes are up and know the rules of this version.
func (l *Leader) checkUpgraded() error {
	switch known, all := l.KnownRules(); {
	case !all:
		err := fmt.Errorf("%w: a node is down and may not support rules version %d (the new data format)",
			errs.ErrRefused, fsm.KnownRules)
		return errs.WithHint(err, "start or remove the nodes that are down")
	case known < fsm.KnownRules:
		err := fmt.Errorf("%w: a node is too old: it supports only data format (rules version) %d, not %d",
			errs.ErrRefused, known, fsm.KnownRules)
		return errs.WithHint(err, "upgrade all nodes first: `botnode node list` shows their versions")
	}
	return nil
}

// KnownRules returns the newest rules that all nodes know, and false while a node is down.
func (l *Leader) KnownRules() (uint64, bool) {
	lowest := uint64(fsm.KnownRules)
	for _, s := range l.o.Raft.Servers() {
		if s.ID == l.o.Self.ID {
			continue
		}
		m, ok := l.o.Gossip.Lookup(s.ID)
		if !ok || m.Status != membership.Alive {
			return 0, false
		}
		lowest = min(lowest, uint64(m.Rules))
	}
	return lowest, true
}

// Holds returns the values of --hold-rules, by node, for the nodes that have one.
func (l *Leader) Holds() map[string]uint64 {
	holds := make(map[string]uint64)
	for _, s := range l.o.Raft.Servers() {
		m, _ := l.o.Gossip.Lookup(s.ID)
		if rules, err := strconv.ParseUint(m.Tags[holdTag], 10, 64); err == nil && s.ID != l.o.Self.ID {
			holds[s.ID] = rules
		}
	}
	if l.o.HoldRules > 0 {
		holds[l.o.Self.ID] = l.o.HoldRules
	}
	return holds
}

// RulesLimit returns the newest rules that may come into force without an operator's command.
func (l *Leader) RulesLimit() uint64 {
	limit := uint64(fsm.KnownRules)
	for _, rules := range l.Holds() {
		limit = min(limit, rules)
	}
	return max(limit, fsm.OldestRules)
}

// Finalize implements admin.Upgrades: it asks the leader, whichever node that is, to activate this version's rules.
func (l *Leader) Finalize(ctx context.Context) (api.Finalized, error) {
	var out api.Finalized
	if err := l.o.State.AwaitLeader(ctx); err != nil {
		return out, err
	}
	l.o.State.View(func(s *fsm.State) { out.Before = s.Rules })
	out.Rules = fsm.KnownRules
	if out.Before == out.Rules {
		return out, nil
	}
	// Check here first: a leader of the previous version would finalize only its own rules.
	if err := l.checkUpgraded(); err != nil {
		return out, err
	}
	if _, err := l.o.Peers.AskLeader(ctx, peers.Request{Kind: "finalize"}); err != nil {
		return out, err
	}
	return out, l.o.State.Await(ctx, func(s *fsm.State) bool { return s.Rules >= out.Rules })
}

// answerFinalize serves the request of Finalize at the leader, where no joiner can be admitted meanwhile.
func (l *Leader) answerFinalize(ctx context.Context, _ peers.Request) (peers.Answer, error) {
	if _, leads := l.established(); !leads {
		return peers.Answer{Refused: "the leader has changed", Hint: "try again", Retryable: true}, nil
	}
	return peers.Answer{}, l.finalize(ctx)
}
