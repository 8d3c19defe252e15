package protocol

import "time"

// Timing holds the protocol's intervals. Owners and the leader must use the same values.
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
	// Drain bounds how long an old owner may run entries after a planned move. Leader.drainTime says when it gets
	// longer.
	Drain time.Duration
	// Ask is the interval at which a waiting owner asks for a permit again.
	Ask time.Duration
	// Retry is the wait before a proposal of unknown outcome is repeated.
	Retry time.Duration
	// Answer bounds how long Discord may take to answer RESUME.
	Answer time.Duration
	// Ready is how long a connection waits for READY while its heartbeats are answered. In an outage of Discord, READY
	// comes late. Another IDENTIFY would cost one of the day's session starts, and would lose the first one's position
	// in Discord's queue.
	Ready time.Duration
	// Late is how long the owner waits for READY before it reports that READY is late.
	Late time.Duration
	// Pause is the longest wait between two session starts of a bot that gets no sessions, and after a refused
	// handshake.
	Pause time.Duration
	// Apart is the most that one session of a shard may lag behind another.
	Apart time.Duration
	// Agree is how long a new session is compared with the session it replaces. If they never agree, the new one
	// takes over anyway and a gap is recorded.
	Agree time.Duration
	// Grow is how often a leader checks whether a bot needs more shards.
	Grow time.Duration
	// Forgotten is how long Discord may reject RESUMEs, without saying that the session has ended, before the session
	// counts as lost. During an outage Discord rejects good sessions, too.
	Forgotten time.Duration
	// BackoffMax bounds the wait between two connections that Discord refuses, or accepts and then ends.
	BackoffMax time.Duration
	// Full is the wait before reconnecting when a connection ended while the backlog was full. Until there is room, a
	// new connection wouldn't be read either and would end just as soon.
	Full time.Duration
	// Unreached is how long an owner's dials may fail before it tells the leader.
	Unreached time.Duration
	// Avoid is how long a node that failed to connect a shard gets no further shards, if there is a choice.
	Avoid time.Duration
}

// Unheard is how long a leader goes without a node's request for freshness before it gives the node's shards away.
func (t Timing) Unheard() time.Duration { return t.Fresh * 5 / 4 }

// Lapsed replaces Unheard for a node that is also unreachable. It is Fresh plus a margin for clocks that differ in
// speed.
func (t Timing) Lapsed() time.Duration { return t.Fresh * 21 / 20 }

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
