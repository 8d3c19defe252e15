package fsm

import "slices"

// This file encodes execs and migrations for commands, snapshots and the digest.

func (s *State) anyExecs() bool {
	hasMigration := func(r Release) bool { return r.Migration != Migration{} }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return len(b.execs) > 0 || slices.ContainsFunc(b.Releases.all, hasMigration)
	})
}

func (s *State) wireExecs(x codec) {
	for _, b := range sortedValues(s.bots) {
		for e := range x.list(&b.execs, 5) {
			x.uint(&e.ID)
			x.ref(&e.Node)
			x.uint(&e.Release)
			x.byte(&e.Mode)
		}
		for i := range b.Releases.all {
			migration := &b.Releases.all[i].Migration
			x.string(&migration.Command)
			x.string(&migration.Node)
		}
		x.bool(&b.migrationHasBegun)
		wireSum(x, b.filesBeforeMigration)
	}
}

// migrateMark precedes WriteFiles.Migrate, which is left out if it is empty. No WaitLimit that follows in its place
// begins with this byte.
const migrateMark = 0

func (c *WriteFiles) wireMigrate(x codec) {
	if x.hasMarked(migrateMark, c.Migrate != "") {
		x.string(&c.Migrate)
		x.require(c.Migrate != "", "a release's migration has no command")
	}
}
