package fsm

import "slices"

// This file encodes what RulesReleaseCommand have added to a release, for commands, snapshots and the digest. A release
// without those fields has the bytes that nodes of older rules can read.

func (info *ReleaseInfo) hasAdditions() bool { return len(info.Command) > 0 || info.Reinstall != 0 }

func (info *ReleaseInfo) encodeAdditions(w *writer) {
	w.strings(info.Command)
	w.uint(info.Reinstall)
}

func (info *ReleaseInfo) decodeAdditions(r *reader) {
	info.Command = r.strings()
	info.Reinstall = r.uint()
}

// additionsMark precedes the additions in WriteFiles. It isn't migrateMark, and no WaitLimit that follows in its place
// begins with this byte, which would stand for -2.
const additionsMark = 3

func (c *WriteFiles) encodeAdditions(w *writer) {
	if c.Release.hasAdditions() {
		w.byte(additionsMark)
		c.Release.encodeAdditions(w)
	}
}

func (c *WriteFiles) decodeAdditions(r *reader) {
	if len(r.b) == 0 || r.b[0] != additionsMark {
		return
	}
	r.byte()
	c.Release.decodeAdditions(r)
	if !c.Release.hasAdditions() {
		r.fail("a release announces a command or a reinstall, and has neither")
	}
}

func (s *State) anyReleaseAdditions() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return slices.ContainsFunc(b.Releases.all, func(r Release) bool { return r.hasAdditions() })
	})
}

func (s *State) encodeReleaseAdditions(w *writer) {
	for _, b := range sortedValues(s.bots) {
		for i := range b.Releases.all {
			b.Releases.all[i].encodeAdditions(w)
		}
	}
}

func (s *State) decodeReleaseAdditions(r *reader) {
	for _, b := range sortedValues(s.bots) {
		for i := range b.Releases.all {
			b.Releases.all[i].decodeAdditions(r)
		}
	}
}
