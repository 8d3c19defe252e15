package fsm

import "slices"

// MaxEndedLogins bounds the logouts that the state remembers.
const MaxEndedLogins = 10_000

// endedLogin is a login of the console whose user has logged out. A copy of its cookie would otherwise stay valid.
type endedLogin struct {
	id    uint64
	until int64 // Unix seconds; by then all its cookies have expired
}

// HasEnded reports whether the user of a login has logged out.
func (t *AdminTokens) HasEnded(login uint64) bool {
	return slices.ContainsFunc(t.ended, func(e endedLogin) bool { return e.id == login })
}

func wireEndedLogins(x codec, logins *[]endedLogin) {
	for e := range x.list(logins, 2) {
		x.uint(&e.id)
		x.int(&e.until)
	}
}

// EndLogin records a logout from the console, and forgets those that no longer matter at the time At.
type EndLogin struct {
	ID        uint64
	At, Until int64 // Unix seconds, by the proposer's clock
}

func (c *EndLogin) wire(x codec) {
	x.uint(&c.ID)
	x.int(&c.At)
	x.int(&c.Until)
}

func (c *EndLogin) apply(s *State) Result {
	t := &s.adminTokens
	if t.HasEnded(c.ID) {
		return Result{Code: Old}
	}
	kept := slices.DeleteFunc(slices.Clone(t.ended), func(e endedLogin) bool { return e.until < c.At })
	if len(kept) >= MaxEndedLogins {
		return refused("limit of 10000 logouts in a week reached")
	}
	t.ended = append(kept, endedLogin{id: c.ID, until: c.Until}) //nolint:gocritic // clones share the old list
	return Result{}
}
