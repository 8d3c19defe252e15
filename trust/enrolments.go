package trust

import "slices"

// Enrolments says which admissions to the cluster have ended. A keychain keeps it, because a node that has started
// applies its log only when it has a leader, and a former node mustn't help to elect that leader.
type Enrolments struct {
	// Count is the highest number that an enrolment is known to have got.
	Count uint64 `json:"count"`
	// Current has the numbers of the members' enrolments.
	Current []uint64 `json:"current"`
}

func (e Enrolments) hasEnded(number uint64) bool {
	return number <= e.Count && !slices.Contains(e.Current, number)
}

// HasEnded reports whether the node has ever learned that an enrolment is over.
func (k *Keychain) HasEnded(enrolment uint64) bool {
	return k.live.Load().rec.Enrolments.hasEnded(enrolment)
}

// LearnEnrolments adds what a replicated state says. An enrolment that has ended never comes back, so an old state
// changes nothing.
func (k *Keychain) LearnEnrolments(state Enrolments) error {
	return k.change(func(rec *record) error {
		had := rec.Enrolments
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(had.Current, state.Current))))
		hasEnded := func(number uint64) bool { return had.hasEnded(number) || state.hasEnded(number) }
		rec.Enrolments = Enrolments{Count: max(had.Count, state.Count), Current: slices.DeleteFunc(all, hasEnded)}
		if rec.Enrolments.Count == had.Count && slices.Equal(rec.Enrolments.Current, had.Current) {
			return errUnchanged
		}
		return nil
	})
}
