package fsm

// ResumeResult says how a client's RESUME is to be answered.
type ResumeResult uint8

// The answers to a RESUME.
const (
	ResumeOK     ResumeResult = iota
	ResumeLost                // op 9 false: events to replay are gone
	ResumeBadSeq              // close code 4007: the session never had this sequence number
)

// HasFrom reports whether the journal retains every entry from pos on, so that a reader can
// continue there.
func (b *Bot) HasFrom(pos uint64) bool {
	if pos > b.LastPos {
		return pos == b.LastPos+1
	}
	first := b.RetainedFirst()
	return first != 0 && first <= pos
}

// ResumeClient returns the journal position at which a proxy client's session continues after the sequence number s.
// The session is lost if the journal has dropped events that follow s, or if s lies within the session's initial
// events.
//
// A client that has received cs.Seq lacks nothing up to cs.Through, because no event in between passed its filter. So a
// quiet session isn't lost just because the journal has moved on. A client that resumes below cs.Seq may lack entries
// that the journal has dropped.
func (b *Bot) ResumeClient(cs *ClientSession, s int64) (next uint64, result ResumeResult) {
	first := int64(cs.First) - cs.Base
	last := int64(b.LastPos) - cs.Base
	switch {
	case s > last || s < 0:
		return 0, ResumeBadSeq
	case s < first:
		return 0, ResumeLost
	}
	next = uint64(cs.Base+s) + 1
	if !b.HasFrom(next) && s >= cs.Seq && s < cs.Through && cs.Through <= last {
		next = uint64(cs.Base+cs.Through) + 1
	}
	if !b.HasFrom(next) {
		return 0, ResumeLost
	}
	return next, ResumeOK
}
