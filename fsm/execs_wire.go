package fsm

import "slices"

// This file encodes execs and migrations for commands, snapshots and the digest.

func (s *State) anyExecs() bool {
	hasMigration := func(r Release) bool { return r.Migration != Migration{} }
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool {
		return len(b.execs) > 0 || slices.ContainsFunc(b.Releases.all, hasMigration)
	})
}

func (s *State) encodeExecs(w *writer) {
	for _, b := range sortedValues(s.bots) {
		w.uint(uint64(len(b.execs)))
		for _, e := range b.execs {
			w.uint(e.ID)
			w.ref(e.Node)
			w.uint(e.Release)
			w.byte(byte(e.Mode))
		}
		for _, r := range b.Releases.all {
			w.string(r.Migration.Command)
			w.string(r.Migration.Node)
		}
		w.bool(b.migrationHasBegun)
		w.string(b.filesBeforeMigration.Sum().String()) // this brings the contents into the digest
	}
}

func (s *State) decodeExecs(r *reader) {
	for _, b := range sortedValues(s.bots) {
		for range r.count(5) {
			b.execs = append(b.execs, Exec{ID: r.uint(), Node: r.ref(), Release: r.uint(), Mode: ExecMode(r.byte())})
		}
		for i := range b.Releases.all {
			b.Releases.all[i].Migration = Migration{Command: r.string(), Node: r.string()}
		}
		b.migrationHasBegun = r.bool()
		r.bytes()
	}
}

// migrateMark precedes WriteFiles.Migrate, which is left out if it is empty. No WaitLimit that follows in its place
// begins with this byte.
const migrateMark = 0

func (c *WriteFiles) encodeMigrate(w *writer) {
	if c.Migrate != "" {
		w.byte(migrateMark)
		w.string(c.Migrate)
	}
}

func (c *WriteFiles) decodeMigrate(r *reader) {
	if len(r.b) == 0 || r.b[0] != migrateMark {
		return
	}
	r.byte()
	if c.Migrate = r.string(); c.Migrate == "" {
		r.fail("a release's migration has no command")
	}
}
