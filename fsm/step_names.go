package fsm

import "strconv"

// The cluster recognizes a handler's repeated request to Discord by the request's name. From rulesStepNames on, a
// request inside one of the handler's steps is named by that step. Under older rules it is numbered together with the
// handler's other requests.
//
// All runs of an event must name its requests alike, or one run would repeat what another has sent. So an event that is
// older than rulesStepNames keeps the old names. A record among the event's remembered answers marks such an event, and
// is dropped with those answers.

func oldNamesRecord(pos uint64) string { return "old names " + strconv.FormatUint(pos, 10) }

// NamesBySteps reports whether the requests inside the steps of an event's handlers are named by those steps.
func (s *State) NamesBySteps(bot string, pos uint64) bool {
	b := s.bots[bot]
	if b == nil || !s.hasRules(rulesStepNames) {
		return false
	}
	_, old := b.answers.byName.Get(oldNamesRecord(pos))
	return !old
}

// raiseRules puts rules in force, unless later rules are in force already.
func (s *State) raiseRules(rules uint64) {
	if !s.hasRules(rulesStepNames) && rules >= rulesStepNames {
		for _, b := range s.bots {
			b.keepOldNames()
		}
	}
	beginsClusterPaths := !s.hasRules(RulesClusterPaths) && rules >= RulesClusterPaths
	s.Rules = max(s.Rules, rules)
	if beginsClusterPaths {
		s.adoptPaths()
	}
}

// keepOldNames marks the events whose handlers may run again, so that their requests keep the old names.
func (b *Bot) keepOldNames() {
	mark := func(pos uint64) { b.answers.put(storedAnswer{Answer: Answer{Name: oldNamesRecord(pos)}, pos: pos}) }
	for e := range b.PendingEntries() {
		mark(e.Pos)
	}
	b.journal.dead.Scan(func(pos uint64, _ *DeadLetter) bool {
		mark(pos)
		return true
	})
}
