package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// SupervisorRights are what a client key needs to run a worker.
const SupervisorRights = fsm.RightEvents | fsm.RightREST | fsm.RightCatchUp

// freshFor is how long one look at the node's contact counts. After a longer pause the process may have been
// suspended, and its copies replaced.
const freshFor = time.Second

// Key is the client key of a supervisor in another process. It is empty for the node's own.
type Key struct {
	Bot  string
	Hash [32]byte
}

// Supervisor is the node's side of the link to a worker.Supervisor. It keeps one copy offered.
type Supervisor struct {
	host     *Host
	conn     Conn
	key      Key
	settings link.Settings
	ref      fsm.ConsumerRef
	copies   []*Copy
	call     *Call // what the offer or the leave waits for
	closed   bool  // the link has ended
	over     bool  // and the offer is withdrawn

	freshUntil Time
	lookedAt   Time // when the last beat was begun
	beatAt     Time
	sync       *Call

	user       discord.Snowflake // the bot's
	offer      uint64            // 0 for none
	offered    bool              // the state has had the offer
	hazardCall *Call
	version    uint64 // the consumer's
	backoff    time.Duration
	notBefore  Time // of the next offer
	recovered  bool // a copy has run well since the last failure

	leaves   int        // how often it has sent leave
	evicted  bool       // the node stops
	left     leaveScope // the widest Leave that is committed
	leaveAt  Time       // the earliest time for the next one
	vacant   bool       // it is leaving or evicted, and has no copy or offer left
	toldLeft bool
}

// Connect takes a supervisor's link after its hello. It returns nil if the host is closed.
func (h *Host) Connect(conn Conn, key Key, settings link.Settings) *Supervisor {
	if h.closed {
		return nil
	}
	ref := fsm.ConsumerRef{Bot: cmp.Or(key.Bot, settings.Bot, "default"), Consumer: fsm.WorkerConsumer}
	s := &Supervisor{host: h, conn: conn, key: key, settings: settings, ref: ref}
	h.supervisors = append(h.supervisors, s)
	s.send(link.Message{Op: link.OpWelcome})
	return s
}

// Handle takes a message of the supervisor.
func (s *Supervisor) Handle(m link.Message) {
	switch m.Op {
	case link.OpEnded:
		if i := slices.IndexFunc(s.copies, func(c *Copy) bool { return c.ID == m.Copy }); i >= 0 {
			s.copies[i].lastLines = m.LastLines
			s.copies[i].ended(cmp.Or(m.Why, "the worker exited"), true)
		}
	case link.OpLeave:
		s.leaves++
	}
}

// Disconnected records that the link has ended. The supervisor then kills its copies.
func (s *Supervisor) Disconnected() {
	s.host.cancel(s.call, s.sync, s.hazardCall)
	s.closed = true
	s.call = nil
}

func (s *Supervisor) remote() bool { return s.key.Bot != "" }

func (s *Supervisor) send(m link.Message) { s.host.emit(Send{s.conn, m}) }

func (s *Supervisor) step(state *fsm.State) {
	if s.closed {
		s.withdraw()
		return
	}
	s.beat(state)
	if s.call.pending() {
		return
	}
	s.takeResult()
	consumer := consumerOf(state, s.ref)
	if active, ok := consumer.Active(); ok && active.Node == s.host.Self && active.Supervisor == s.settings.Supervisor {
		s.reportHazard(state, &active) // it may have started under rules that have no hazards
	}
	if s.offered {
		s.followOffer(state, consumer)
	}
	if consumer.Version != s.version { // whoever asks for a restart has changed something
		s.version = consumer.Version
		s.backoff = 0
		s.notBefore = 0
	}
	switch {
	case s.leaves > 0 || s.evicted:
		s.leave(consumer)
	case !s.fresh(s.host.at) || !s.host.due(s.notBefore):
	case s.needsSetUp(state):
		s.setUp()
	case !s.offered:
		s.makeOffer(state)
	}
}

// takeResult acts on the end of the last call.
func (s *Supervisor) takeResult() {
	call := s.call
	if call == nil {
		return
	}
	s.call = nil
	switch cmd := call.cmd.(type) {
	case *fsm.Leave:
		s.leaveEnded(cmd, call.ok)
		return
	case *fsm.SetUpWorker:
		if !call.succeeded() {
			s.notBefore = s.host.at.Now + offerAgainAfter
		}
		return
	case *fsm.Offer:
		s.offered = call.succeeded()
	default:
		s.user = call.User
	}
	if !s.offered && call.User == 0 {
		s.notBefore = s.host.at.Now + offerAgainAfter
	}
}

// fresh reports whether the copies may act: the node is in contact, and knows whether they have been replaced.
func (s *Supervisor) fresh(at Moment) bool { return at.Now < s.freshUntil && at.Contact }

// beat sends the beats. A node that isn't fresh first applies what it has missed.
func (s *Supervisor) beat(state *fsm.State) {
	h := s.host
	if s.sync.pending() || s.sync == nil && !h.due(s.beatAt) {
		return
	}
	fresh := s.sync.succeeded()
	switch {
	case fresh:
		s.killReplaced(consumerOf(state, s.ref))
	case s.sync != nil:
	case s.fresh(h.at):
		s.lookedAt = h.at.Now
		fresh = true
	case h.at.Contact:
		s.lookedAt = h.at.Now
		s.freshUntil = 0
		s.sync = &Call{}
		h.emit(Sync{s.sync, freshFor / 2})
		return
	}
	s.sync = nil
	s.freshUntil = 0
	s.beatAt = h.at.Now + RetryAfter
	if fresh {
		s.freshUntil, s.beatAt = s.lookedAt+freshFor, nextPeriod(h.at.Now, beatEvery)
	}
	h.due(s.beatAt)
	s.send(link.Message{Op: link.OpBeat, Fresh: fresh})
	if s.remote() && s.revoked(state) {
		h.emit(Close{s.conn})
	}
}

// killReplaced kills the copies that the state has dropped, before a beat lets them go on.
func (s *Supervisor) killReplaced(consumer *fsm.Consumer) {
	for _, c := range s.copies {
		if _, there := consumer.Copy(c.ID); !there {
			s.send(link.Message{Op: link.OpStop, Copy: c.ID, Kill: true, Why: whyRemoved})
		}
	}
}

func (s *Supervisor) revoked(state *fsm.State) bool {
	b := state.Bot(s.key.Bot)
	if b == nil {
		return true
	}
	key, _ := b.ClientKeyOf(s.key.Hash)
	return key.Rights&SupervisorRights != SupervisorRights
}
