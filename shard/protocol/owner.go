package protocol

import (
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/fsm"
)

// Time is an instant of this node's monotonic clock, counted from an
// arbitrary start. Instants of two nodes are never compared.
type Time = time.Duration

// View is what a node's applied state says of one shard.
type View struct {
	Generation uint64
	Epoch      uint64 // counts the shard's owners
	Owner      fsm.NodeRef
	SID        string      // Discord's id of the shard's session; "" if there is none
	URL        string      // the session's own address, for RESUME
	C          int64       // the sequence number of the session's last committed event
	Sessions   uint64      // number of sessions the shard has had
	Session    uint64      // number that identifies the session along with SID: fsm.State.SessionNumber
	Why        fsm.Why     // why Owner got the shard
	From       fsm.NodeRef // from whom Owner got the shard
	Key        uint32      // the shard's identify key
	Permit     fsm.PermitHolder
	HasPermit  bool   // a permit for Key is outstanding
	ConfigRev  uint64 // revision of the bot's configuration
	API        string // the configured API, which names the general address
	Intents    uint64 // configured intents
	Backlog    int64  // bytes waiting for the bot's handlers
	Bound      int64  // limit of Backlog; 0 for none
	// Successor is the shard whose new session is to start alongside SID: this shard, or one that the bot is growing
	// into. The zero key means none.
	Successor fsm.ShardKey
	Announced uint64 // number of successor announcements for the bot's shards
	Begun     uint64 // the intents that the session was started with
	Owes      uint64 // already applied events that the session is still expected to repeat
	Retired   bool   // the bot has other shards now
	// AwaitsResume says that the session has come from another node, and hasn't been resumed since.
	AwaitsResume bool
	// MovesAreRefused says that a planned move was undone, and that no session has changed its node since.
	MovesAreRefused bool
	// AwaitsRepair says that the session has taken over, and hasn't repaired the cache yet.
	AwaitsRepair bool
	// Delay is how long an event may wait for others, in whole milliseconds; 0 for not at all.
	Delay    time.Duration
	Audience fsm.Audience
	// Guesses says that events which are guessed to be urgent wait less than Delay.
	Guesses bool
}

// Phase is the state of an owner's connection.
type Phase uint8

// The phases of an owner's connection.
const (
	Idle        Phase = iota // no connection
	Dialing                  // a dial is in progress
	Hello                    // connected, HELLO read, nothing written but heartbeats
	Identifying              // IDENTIFY written, READY not applied yet
	Resuming                 // RESUME written, no event read yet
	Live                     // events flow
)

var phaseNames = [...]string{"idle", "dialing", "hello", "identifying", "resuming", "live"}

// String returns the phase's name.
func (p Phase) String() string { return phaseNames[p] }

// conn is an owner's connection: the epoch under which it may write, its session, and its read position.
type conn struct {
	id             uint64
	phase          Phase
	epoch          uint64 // epoch of the Grant it serves; above the view's while it is only prepared
	gen            uint64 // the generation in which it was dialled
	general        bool   // dialled at Discord's general address
	api            string // View.API when it was dialled
	bound          bool   // RESUME or IDENTIFY was written, which binds the connection to a session
	sid            string // "" before READY
	lastSeq        int64  // the last sequence number read, or the one sent in RESUME
	mayJump        bool   // the next event may skip numbers: none was read since RESUME, or one was too large
	sessionsBefore uint64 // the shard's session count when IDENTIFY was written
	intents        uint64 // intents sent in IDENTIFY
	since          Time   // when RESUME or IDENTIFY was written
	lateReported   bool   // Late was reported
	readyPending   bool   // READY was read and is not applied yet
	catchUpAskedAt Time   // when the CatchUp in flight was requested, or 0
	caughtUpTo     Time   // everything Discord sent up to this time has been read

	lastInteraction int64 // the sequence number of the last interaction read
}

// Owner is a node's side of the protocol for one shard. It decides when to dial Discord, to RESUME or IDENTIFY, and to
// propose the events that were read. It lives as long as the node, whoever owns the shard. One goroutine uses it.
//
// An Owner dials and begins sessions only while its node is fresh, that is, while a leader has answered the node
// recently. A shard's epoch rises each time that the shard is granted to a node. When the epoch has risen past that of
// its connection, the Owner is fenced: it drops the connection, and never dials under the old epoch again.
type Owner struct {
	Bot    string
	Shard  fsm.ShardKey
	Self   fsm.NodeRef
	Timing Timing
	// Rand returns a number in [0,1), for jitter.
	Rand func() float64
	// Cached returns a frozen copy of the bot's cache, as this node has applied it.
	Cached func() *cache.Cache
	// TakeRepairTurn reports whether this shard may begin a successor that repairs the cache. A repair has the shard's
	// guilds in memory twice, so a bot's shards on one node take turns. The turn lasts while NeedsRepairTurn says so.
	TakeRepairTurn func() bool
	// IsCongested reports whether the node's shards together have very many bytes in flight. Nil means never.
	IsCongested func() bool

	view          View
	freshUntil    Time // until when this node may act
	conn          conn
	fencedEpoch   uint64 // never dial under an epoch up to this one again
	lostSID       string // the session that Discord has ended, until a Lost is applied
	lostEpoch     uint64 // epoch of the lost session's connection
	lostSeq       int64  // last sequence read from the lost session
	grantSeenAt   Time   // when a planned Grant was seen, while waiting for the handover
	releasedEpoch uint64 // the epoch for which the old owner has reported that it dropped its connection
	preparedEpoch uint64 // the epoch that a planned move has announced
	speculative   bool   // preparedEpoch comes from Orphaned: no leader has announced it
	preparedUntil Time   // when that announcement expires

	buf              []bufEvent      // read events above the committed sequence
	bufBytes         int             // total size of buf
	bufDueAt         Time            // the earliest time at which an event of buf is to be proposed
	quietAt          Time            // when the shard begins to count as quiet: see quietAfter
	backlogFull      bool            // the backlog reached its bound and hasn't fallen to resumeBelow since
	inflight         *proposal       // the newest proposal in flight
	permitRelease    *proposal       // the ReleasePermit in flight
	next             successor       // the session that is to replace the shard's
	repair           *repair         // the repair by the session that has replaced it, or nil
	settleProposedAt Time            // when Settle was last proposed
	asks             []permitRequest // the recent requests for a permit
	askSeq           uint64          // the number of the newest request
	usedAsk          uint64          // the newest ask whose permit was spent
	abandonedAsk     uint64          // the ask of an IDENTIFY whose connection was dropped before Discord answered

	connSeq        uint64
	propSeq        uint64
	failures       int  // consecutive failed dials and sessions
	retryAt        Time // the earliest time of the next dial
	wasRefused     bool // retryAt follows from a handshake that was refused
	earlyLossAt    Time // when a session was lost right after its RESUME or IDENTIFY
	resumeFailures resumeFailures
	contest        contest
	dialingSince   Time // start of the current run of failed dials, or 0
	strandedSentAt Time // when Stranded was last sent to the leader
	stopped        bool // Discord said that retrying is useless

	withheld uint64 // configured intents that Discord has refused

	out []Action
}

// bufEvent is an event that was read, and isn't committed yet.
type bufEvent struct {
	fsm.Event
	prev int64 // the sequence number of the event before it
	at   int64 // when it was read, in Unix milliseconds
	due  Time  // when it is to be proposed; 0 for at once
	jump bool  // sequence numbers before it were skipped, so events may be missing
	// isInitialGuild marks the place of a guild that a successor has begun with.
	isInitialGuild bool
}

// size estimates the event's bytes in a batch.
func (e *bufEvent) size() int { return len(e.Raw) + len(e.Slices) + 16 }

// proposal is a command in flight.
type proposal struct {
	id          uint64
	cmd         fsm.Command
	gen         uint64
	lastSeq     int64 // last sequence, if cmd is an Events
	retryAt     Time
	awaitsRetry bool // to be retried at retryAt

	// The rest is for an Events.
	proposedAt Time
	bytes      int         // of its events
	follows    bool        // it was proposed before the outcome of the previous events was known
	earlier    []*proposal // the batches before it that are still in flight, oldest first
}

// permitRequest is the request for a permit with the number n.
type permitRequest struct {
	n  uint64
	at Time
}

// Phase returns the state of the connection.
func (o *Owner) Phase() Phase { return o.conn.phase }

// Mine reports whether the applied state says that this node owns the shard.
func (o *Owner) Mine() bool { return o.view.Owner == o.Self && o.view.Epoch > o.fencedEpoch }

// Stopped reports whether Discord has rejected the shard permanently. Nothing is retried until something changes that
// may help.
func (o *Owner) Stopped() bool { return o.stopped }

// BufferedEvents returns how many events wait to be committed.
func (o *Owner) BufferedEvents() int { return len(o.buf) }

// HeartbeatSeq returns the sequence for a heartbeat of connection id: the committed one, or none before READY is
// applied (docs/guarantees.md, guarantee 1).
func (o *Owner) HeartbeatSeq(id uint64) (seq int64, ok bool) {
	if o.conn.id != id || o.conn.sid == "" || o.view.SID != o.conn.sid {
		return 0, false
	}
	return o.view.C, true
}

func (o *Owner) fresh(now Time) bool {
	return now < o.freshUntil
}

// Step handles one input and returns the actions to carry out. The returned slice is valid until the next call.
func (o *Owner) Step(now Time, in Input) []Action {
	clear(o.out) // or a quiet shard would retain its last proposed events
	o.out = o.out[:0]
	if !o.stepSuccessor(now, in) {
		in.step(o, now)
	}
	if e, _ := in.(EventRead); !e.More {
		o.decide(now)
	}
	return o.out
}

func (o *Owner) emit(a Action) { o.out = append(o.out, a) }

// decide brings the connection in line with the applied state. It looks only at the present state, not at what has
// changed, so calling it once more changes nothing.
func (o *Owner) decide(now Time) {
	o.promoteSuccessor(now)
	o.fence(now)
	o.dropObsoleteRepair()
	o.checkHandshakeTimeout(now)
	o.releaseUsedPermit()
	o.retryProposals(now)
	switch o.conn.phase {
	case Idle:
		o.decideIdle(now)
		o.drainLostSession(now)
	case Hello:
		o.decideHello(now)
	case Identifying, Resuming, Live:
		if !o.backlogFull {
			o.proposeSucceed(now)
			o.settle(now)
			o.proposeRepair(now)
			if now >= o.waitsUntil() && !o.repair.holdsEvents() {
				o.proposeEvents(now, o.conn.sid, o.conn.epoch)
			}
		}
	}
	o.planSuccessor(now)
	o.proposeLost()
	o.reportStranded(now)
}

func (o *Owner) propose(cmd fsm.Command) *proposal { return o.proposeShared(cmd, false) }

func (o *Owner) proposeShared(cmd fsm.Command, shared bool) *proposal {
	o.propSeq++
	f := &proposal{id: o.propSeq, cmd: cmd, gen: o.view.Generation}
	o.emit(Propose{ID: f.id, Generation: f.gen, Cmd: cmd, Shared: shared})
	return f
}

// retryProposals retries proposals that had no definite answer, with the same bytes.
func (o *Owner) retryProposals(now Time) {
	for _, f := range []*proposal{o.inflight, o.permitRelease} {
		if f != nil && f.awaitsRetry && now >= f.retryAt {
			f.awaitsRetry = false
			o.emit(Propose{ID: f.id, Generation: f.gen, Cmd: f.cmd})
		}
	}
}

// SetFresh sets the time until which this node may act.
func (o *Owner) SetFresh(until Time) { o.freshUntil = until }

// BufferedBytes returns the size of the events that wait to be committed.
func (o *Owner) BufferedBytes() int { return o.bufBytes }

// Conn returns the id of the current connection.
func (o *Owner) Conn() uint64 { return o.conn.id }
