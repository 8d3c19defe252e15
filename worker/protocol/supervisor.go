package protocol

import (
	"cmp"
	"slices"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// SupervisorRights are the rights that a client key needs to run a worker.
const SupervisorRights = fsm.RightEvents | fsm.RightREST | fsm.RightCatchUp

// Key is the client key of a remote supervisor, that is, of `botnode run`. It is empty for the node's own supervisor.
type Key struct {
	Bot  string
	Hash [32]byte
}

// linkState is the state of the link to a supervisor.
type linkState uint8

const (
	linkOpen linkState = iota
	// linkClosed means that the link has ended, and the supervisor's offer has yet to be withdrawn.
	linkClosed
	// linkOver means that the host can drop the supervisor.
	linkOver
)

// Supervisor is the node's side of the link to a worker.Supervisor, the code that starts and signals a worker's
// processes. It keeps a copy offered for the worker and for each of its parts (offer.go), starts such a copy when the
// replicated state says so, sends the beats that let the copies run (beats.go), and has them replaced when the
// supervisor stops (leave.go).
type Supervisor struct {
	host      *Host
	conn      Conn
	key       Key
	ref       fsm.ConsumerRef
	linkState linkState

	// settings are those in force: the flags of the supervisor's hello, with the bot's overrides in their place.
	settings  link.Settings
	flags     link.Settings
	overrides map[string]string

	copies []*WorkerCopy
	// botUser is the bot's user id; 0 while it isn't known.
	botUser discord.Snowflake
	// call is the one action that the set-up or the leave waits for. After a failed set-up the next is due at retryAt.
	call    *Call
	retryAt Time
	// awaitsFilesUntil ends awaitsFirstFiles. It is 0 until that wait begins.
	awaitsFilesUntil Time
	// awaitsHomeUntil is the same for awaitsHome.
	awaitsHomeUntil Time
	// keepsOneCursor means that the program's processes don't fit the parts: see WorkerCopy.keepOneCursor.
	keepsOneCursor bool
	// rerunUpTo is explained at noteReruns.
	rerunUpTo map[string]uint64

	beats    beats
	offerers []*offerer
	leave    leave
	ghosts   ghosts
}

// Connect takes a supervisor's link after its hello. It returns nil if the host is closed.
func (h *Host) Connect(conn Conn, key Key, settings link.Settings) *Supervisor {
	if h.closed {
		return nil
	}
	ref := fsm.ConsumerRef{Bot: cmp.Or(key.Bot, settings.Bot, "default"), Consumer: fsm.WorkerConsumer}
	s := &Supervisor{host: h, conn: conn, key: key, settings: settings, flags: settings, ref: ref}
	s.rerunUpTo = map[string]uint64{}
	h.supervisors = append(h.supervisors, s)
	s.send(link.Message{Op: link.OpWelcome})
	return s
}

// Handle takes a message from the supervisor.
func (s *Supervisor) Handle(m link.Message) {
	switch m.Op {
	case link.OpEnded:
		if i := slices.IndexFunc(s.copies, func(c *WorkerCopy) bool { return c.ID == m.Copy }); i >= 0 {
			s.copies[i].life.processesExited(exitOf(&m), causeFault)
		}
	case link.OpLeave:
		s.leave.requests++
	}
}

// Disconnected records that the link has ended. The supervisor kills its copies when it notices that.
func (s *Supervisor) Disconnected() {
	s.host.cancel(s.call, s.beats.sync)
	for _, o := range s.offerers {
		s.host.cancel(o.call, o.hazardCall)
		o.call = nil
	}
	s.linkState = linkClosed
	s.call = nil
}

// isRemote reports whether the supervisor runs in another process than the node, as `botnode run` does.
func (s *Supervisor) isRemote() bool { return s.key.Bot != "" }

func (s *Supervisor) send(m link.Message) { s.host.emit(Send{s.conn, m}) }

func (s *Supervisor) step(state *fsm.State) {
	if s.linkState != linkOpen {
		s.withdraw()
		return
	}
	s.followSettings(state)
	if s.leavesWithoutCluster(state) {
		s.stepLeaveWithoutCluster()
		return
	}
	s.sendBeat(state)
	s.removeGhosts(state)
	s.noteReruns(state)
	if s.call.pending() {
		return
	}
	s.takeResult()
	s.chooseOfferers(state)
	for _, o := range s.offerers {
		o.follow(state)
	}
	if s.leave.isWanted() {
		s.stepLeave()
		return
	}
	if !s.isFresh(s.host.at) || !s.host.due(s.retryAt) {
		return
	}
	switch {
	case s.needsSetUp(state):
		s.proposeSetUp()
	case s.needsFileLimits(state):
		s.call = s.host.propose(&fsm.ReportFileLimits{Bot: s.ref.Bot, Node: s.host.Self, FileLimits: s.fileLimits()})
	// In this order, since no node can offer before the token.
	case s.mayOffer(state) && !s.awaitsFirstFiles(state) && !s.awaitsHome(state):
		for _, o := range s.offerers {
			o.makeOffer()
		}
	}
}

// runs reports whether a copy in the replicated state is this supervisor's, at this node.
func (s *Supervisor) runs(record *fsm.Copy) bool {
	return record.Node == s.host.Self && record.Supervisor == s.settings.Supervisor
}

// takeResult acts on the outcome of s.call, which has ended or is nil.
func (s *Supervisor) takeResult() {
	call := s.call
	if call == nil {
		return
	}
	s.call = nil
	succeeded := call.succeeded()
	switch cmd := call.cmd.(type) {
	case *fsm.Leave:
		s.takeLeaveResult(cmd, call.completed())
		return
	case nil: // FetchUser proposes nothing
		s.botUser = call.User
		succeeded = call.User != 0
	}
	if !succeeded {
		s.retryAt = s.host.at.Now + offerAgainAfter
	}
}
