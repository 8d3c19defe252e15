package fsm

import "iter"

// The history of a worker's files isn't in the state. This file has what the nodes read for it after each entry.

// BotsWithFiles yields the bots that have had replicated files, in no order.
func (s *State) BotsWithFiles() iter.Seq[*Bot] {
	return func(yield func(*Bot) bool) {
		for _, b := range s.bots {
			if b.Files.Rev != 0 && !yield(b) {
				return
			}
		}
	}
}

// WritingRelease returns the release that the next writes to the files count for. The current release takes the files
// over when the copies that have served before it have ended, so before its migration and its start. If a copy of each
// runs at once, it does so when its own becomes active.
func (w *Worker) WritingRelease() uint64 {
	current := w.Releases.Current
	earlier := w.findWorkerCopy(func(cp *Copy) bool { return cp.Release != current && cp.State >= CopyActive })
	hasServed := w.Releases.inState(current, ReleaseStarting) == nil // it may have crashed beside a lingering copy
	serves := w.AnyWorkerCopy(func(cp *Copy) bool { return cp.Release == current && cp.Serves() })
	if earlier == nil || hasServed || serves {
		return current
	}
	return earlier.Release
}
