package cache

// Mode says whether objects of a kind are kept.
type Mode uint8

// The modes.
const (
	Off     Mode = iota // nothing is kept
	On                  // everything is kept
	Bounded             // the objects written last are kept, within the bounds
)

// String returns the mode's name.
func (m Mode) String() string {
	switch m {
	case Off:
		return "off"
	case On:
		return "on"
	case Bounded:
		return "bounded"
	}
	return "unknown"
}

// Policy says how much of a kind is kept. It is part of the replicated configuration: the effects of events depend on
// it, so it must not differ between nodes.
type Policy struct {
	Mode     Mode
	MaxCount int   // with Bounded: the most objects; 0 is no bound
	MaxBytes int64 // with Bounded: the most bytes, as Stats counts them; 0 is no bound
	// Filter says which objects are kept; nil is all.
	Filter *Filter
}

// Policies holds the policy of each kind.
type Policies [kindCount]Policy

// DefaultMembers is the default bound on the number of cached members, which take about a gigabyte. A bot that needs
// more has to be configured for that, so its operator knows about the memory.
const DefaultMembers = 2_000_000

// DefaultPolicies returns the policies of a bot that configured none. Members are bounded.
// Presences (most of a big bot's traffic) and messages (unbounded in number) are off. The rest is
// on.
func DefaultPolicies() Policies {
	var p Policies
	for i := range p {
		p[i].Mode = On
	}
	p[Members] = Policy{Mode: Bounded, MaxCount: DefaultMembers}
	p[Presences].Mode = Off
	p[Messages].Mode = Off
	return p
}

// GuildPolicies returns the policies that keep all that a GUILD_CREATE has, without bounds.
func GuildPolicies() Policies {
	p := DefaultPolicies()
	p[Members] = Policy{Mode: On}
	p[Presences] = Policy{Mode: On}
	return p
}

// exceeded reports whether count or bytes is over the policy's bounds.
func (p Policy) exceeded(count int, bytes int64) bool {
	if p.Mode != Bounded {
		return false
	}
	tooMany := p.MaxCount > 0 && count > p.MaxCount
	tooLarge := p.MaxBytes > 0 && bytes > p.MaxBytes
	return tooMany || tooLarge
}

// equal reports whether two policies keep the same objects.
func (p Policy) equal(o Policy) bool {
	return p.Mode == o.Mode && p.MaxCount == o.MaxCount && p.MaxBytes == o.MaxBytes &&
		p.Filter.String() == o.Filter.String()
}
