package fsm

import (
	"fmt"
	"slices"
)

// SetPlainNames replaces the names whose values aren't hidden in a worker's output. It restarts nothing.
//
// Guard: Rev is Env.Rev. So a late repeat doesn't reveal what was hidden again since.
type SetPlainNames struct {
	Bot   string
	Rev   uint64
	Names []string
}

func (c *SetPlainNames) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.strings(&c.Names)
}

func (c *SetPlainNames) apply(s *State) Result {
	b := s.bots[c.Bot]
	if b == nil {
		return noBot
	}
	names := slices.Compact(slices.Sorted(slices.Values(c.Names)))
	if len(names) > MaxEnvVariables {
		return refused(fmt.Sprintf("a bot can have %d plain names; take some back with `botnode env hide`",
			MaxEnvVariables))
	}
	for _, name := range names {
		if err := CheckEnvName(name); err != nil {
			return refused(err.Error())
		}
	}
	if isRepeat := b.Env.Rev > c.Rev && slices.Equal(names, b.Env.Plain); isRepeat {
		return Result{}
	}
	if b.Env.Rev != c.Rev {
		return envConflict
	}
	b.Env.Rev++
	b.Env.Plain = names
	return Result{}
}

func (s *State) anyPlainNames() bool {
	return slices.ContainsFunc(sortedValues(s.bots), func(b *Bot) bool { return len(b.Env.Plain) > 0 })
}

func (s *State) wirePlainNames(x codec) {
	for _, b := range sortedValues(s.bots) {
		x.strings(&b.Env.Plain)
	}
}
