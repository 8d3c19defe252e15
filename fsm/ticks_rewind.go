package fsm

// Rewind sets back the last tick of a schedule, which a wrong clock has put into the future. The occurrence at From has
// run already, and won't run a second time, because it is also possible that the earlier clock was right and the
// present one is wrong.
//
// Guard: the schedule's last tick is From, and To is earlier.
type Rewind struct {
	Bot      string
	Name     string
	From, To int64 // Unix milliseconds
}

func (c *Rewind) wire(x codec) {
	x.string(&c.Bot)
	x.string(&c.Name)
	x.int(&c.From)
	x.int(&c.To)
}

func (c *Rewind) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	if last, known := b.ticks[c.Name]; !known || last != c.From || c.To >= c.From {
		return Result{Code: Old}
	}
	b.ticks[c.Name] = c.To
	b.ticks[rewoundKey(c.Name)] = c.From
	return Result{}
}

// rewoundKey is where Bot.ticks keeps the From of a schedule's last Rewind.
func rewoundKey(name string) string { return name + "\x00rewound" }

// hasRun reports whether an occurrence of a schedule ran before a Rewind.
func (b *Bot) hasRun(s *State, name string, due int64) bool {
	from, rewound := b.ticks[rewoundKey(name)]
	return rewound && from == due && s.Allows(new(Rewind))
}
