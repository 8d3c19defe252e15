package fsm

import (
	"slices"

	"github.com/botnode/botnode/cache"
)

// Holdings is what a bot's state has of events at one moment. It answers what an erasure or an expiry would find, and
// may be searched without the state's lock.
type Holdings struct {
	pending, retained []*Entry
	letters           []*DeadLetter
	errors            ErrorList
	cache             *cache.Cache
	firstAnswer       due // the first answer to expire; zero if there is none
}

// Holdings returns what the bot holds now. It copies pointers only.
func (b *Bot) Holdings() *Holdings {
	h := &Holdings{
		pending: slices.Collect(b.PendingEntries()), retained: b.journal.retained.Values(),
		letters: b.DeadLetters(), cache: b.cache.Freeze(), errors: b.Errors(),
	}
	h.firstAnswer, _ = b.answers.expiry.Min()
	return h
}

// EventsOf counts the events that belong to a subject, or quote it. After an Erase, only unfinished and newer events
// are left to count.
func (h *Holdings) EventsOf(subject Subject) int {
	entries := slices.Concat(h.pending, h.retained)
	for _, d := range h.letters {
		entries = append(entries, d.Entry)
	}
	return h.count(entries, subject)
}

// PendingOf is EventsOf for the events that handlers haven't finished.
func (h *Holdings) PendingOf(subject Subject) int { return h.count(h.pending, subject) }

// count returns how many different events among the entries would be changed by erasing the subject.
func (h *Holdings) count(entries []*Entry, subject Subject) int {
	m := matcher{Subject: subject, cache: h.cache, names: subject.User != 0}
	found := make(map[uint64]bool)
	for _, e := range entries {
		if m.erase(e) != nil {
			found[e.Pos] = true
		}
	}
	return len(found)
}

// HasBefore reports whether an ExpireEvents with that time would remove anything.
func (h *Holdings) HasBefore(before int64) bool {
	m := matcher{before: before, cache: h.cache}
	oldest := h.cache.OldestMessage()
	hasOldMessage := oldest != 0 && oldest.Time().UnixMilli() < before
	hasOldAnswer := h.firstAnswer != due{} && h.firstAnswer.at-AnswerLife < before
	if hasOldMessage || hasOldAnswer || h.errors.hasBefore(before) {
		return true
	}
	erasesEntry := func(e *Entry) bool { return m.erase(e) != nil }
	erasesLetter := func(d *DeadLetter) bool { return m.matchesEntry(d.Entry) || erasesEntry(d.Entry) }
	return slices.ContainsFunc(h.letters, erasesLetter) || slices.ContainsFunc(h.retained, erasesEntry)
}

// LettersBefore returns the dead letters that an ExpireEvents with that time drops.
func (h *Holdings) LettersBefore(before int64) []*DeadLetter {
	return slices.DeleteFunc(slices.Clone(h.letters), func(d *DeadLetter) bool { return d.Entry.At >= before })
}
