package protocol

import "time"

// Timing holds the protocol's intervals. Both sides of the protocol must use
// the same.
type Timing struct {
	// Fresh (F) is how long a node may act after it sent the newest request
	// that a verified leader answered.
	Fresh time.Duration
	// Permit (T) is how long after asking an owner may use a permit.
	Permit time.Duration
	// Identify is Discord's interval between identifies of one key
	// (events/gateway.mdx, "Rate Limiting").
	Identify time.Duration
	// Handoff bounds how long a planned target waits for the old owner to
	// drop its connection before it resumes.
	Handoff time.Duration
	// Prepare bounds how long a planned target holds a connection at HELLO.
	Prepare time.Duration
	// Drain bounds how long an old owner may run entries after a planned move.
	Drain time.Duration
	// Ask is the interval at which a waiting owner asks for a permit again.
	Ask time.Duration
	// Retry is the wait before a proposal of unknown outcome is repeated.
	Retry time.Duration
	// Answer bounds how long Discord may take to answer RESUME.
	Answer time.Duration
	// Ready is how long a connection whose heartbeats are answered waits for READY. In an outage
	// READY is late, and another IDENTIFY costs a start of the day's and the place in the queue.
	Ready time.Duration
	// Late is how long the owner waits for READY before it reports it as late.
	Late time.Duration
	// Pause is the longest wait between two session starts of a bot that gets no sessions.
	Pause time.Duration
	// Apart is by how much two sessions of a shard may be apart, at most.
	Apart time.Duration
	// Agree is how long a new session is compared with the one that it is to succeed: if they
	// never agree it takes over all the same, and a gap is recorded.
	Agree time.Duration
	// Grow is how often a leader looks whether a bot needs more shards.
	Grow time.Duration
	// Forgotten is for how long Discord may refuse to resume a session, without saying
	// that it has ended, before it counts as lost. During an outage Discord refuses
	// good sessions, too.
	Forgotten time.Duration
	// BackoffMax bounds the wait between two dials.
	BackoffMax time.Duration
	// Full is how long to wait before connecting again after a connection ended while the
	// backlog was full. Until there is room the next one wouldn't be read either, and
	// would end as soon.
	Full time.Duration
	// Unreached is for how long an owner dials in vain before it says so.
	Unreached time.Duration
	// Avoid is for how long a node that could not connect a shard gets no others
	// where there is a choice.
	Avoid time.Duration
}

// DefaultTiming returns the intervals of a cluster.
func DefaultTiming() Timing {
	return Timing{
		Fresh:      time.Second,
		Permit:     2 * time.Second,
		Identify:   5 * time.Second,
		Handoff:    20 * time.Millisecond,
		Prepare:    5 * time.Second,
		Drain:      30 * time.Second,
		Ask:        500 * time.Millisecond,
		Retry:      20 * time.Millisecond,
		Answer:     30 * time.Second,
		Ready:      30 * time.Minute,
		Late:       time.Minute,
		Pause:      5 * time.Minute,
		Apart:      5 * time.Second,
		Agree:      time.Minute,
		Grow:       2 * time.Minute,
		Forgotten:  time.Minute,
		BackoffMax: 30 * time.Second,
		Full:       5 * time.Second,
		Unreached:  5 * time.Second,
		Avoid:      30 * time.Second,
	}
}
