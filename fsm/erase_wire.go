package fsm

// This file encodes erasures, which are orders to forget a user or a guild, and the progress of the scans that carry
// them out. The order of the fields is the stored format.

func (s *Subject) wire(x codec) {
	x.uint(&s.User)
	x.uint(&s.Guild)
}

func (s *State) anyErasure() bool {
	for _, b := range s.bots {
		if len(b.scans) > 0 || b.ScansEnded > 0 {
			return true
		}
	}
	return s.erasures.last > 0
}

func (s *State) wireErasures(x codec) {
	x.uint(&s.erasures.last)
	for e := range x.list(&s.erasures.list, 6) {
		x.uint(&e.N)
		e.wire(x)
		x.uint(&e.Events)
		x.uint(&e.DeadLetters)
		x.uint(&e.Messages)
	}
	for node, through := range x.entries(&s.erasures.through, 2) {
		x.string(node)
		x.uint(through)
	}
	for _, b := range sortedValues(s.bots) {
		x.uint(&b.ScansEnded)
		for sc := range x.list(&b.scans, 10) {
			sc.wire(x)
		}
	}
}

func (sc *scan) wire(x codec) {
	x.uint(&sc.n)
	sc.Subject.wire(x)
	x.int(&sc.before)
	x.byte(&sc.stage)
	x.uint(&sc.message.Group)
	x.uint(&sc.message.ID)
	x.uint(&sc.pos)
	x.uint(&sc.end)
	x.string(&sc.key)
}
