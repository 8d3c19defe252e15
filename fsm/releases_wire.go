package fsm

import "slices"

// This file encodes what RulesReleaseCommand have added to a release, for commands, snapshots and the digest. A release
// without those fields has the bytes that nodes of older rules can read.

func (info *ReleaseInfo) hasAdditions() bool { return len(info.Command) > 0 || info.Reinstall != 0 }

func (info *ReleaseInfo) wireAdditions(x codec) {
	x.strings(&info.Command)
	x.uint(&info.Reinstall)
}

// additionsMark precedes the additions in WriteFiles. It isn't migrateMark, and no WaitLimit that follows in its place
// begins with this byte, which would stand for -2.
const additionsMark = 3

func (c *WriteFiles) wireAdditions(x codec) {
	if x.hasMarked(additionsMark, c.Release.hasAdditions()) {
		c.Release.wireAdditions(x)
		x.require(c.Release.hasAdditions(), "a release announces a command or a reinstall, and has neither")
	}
}

func (s *State) anyReleaseAdditions() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return slices.ContainsFunc(b.Releases.all, func(r Release) bool { return r.hasAdditions() })
	})
}

func (s *State) wireReleaseAdditions(x codec) {
	for _, b := range sortedValues(s.bots) {
		for i := range b.Releases.all {
			b.Releases.all[i].wireAdditions(x)
		}
	}
}
