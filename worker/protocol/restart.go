package protocol

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A worker is restarted by way of an offer. Each supervisor keeps one copy offered, and the replicated state starts
// an offered copy when the active one has crashed (stop.go reports that) or is to be replaced (deploy.go).

const (
	// After a copy has failed, the next offer waits for firstBackoff. The wait doubles up to lastBackoff.
	firstBackoff = 250 * time.Millisecond
	lastBackoff  = 30 * time.Second
	// backoffMemory is the time without a failure after which the wait is the first again.
	backoffMemory = 5 * time.Minute
	// offerAgainAfter is the wait after an offer that couldn't be made.
	offerAgainAfter = time.Second
)

// followOffer starts the offered copy when the state says so, and notices when the offer is taken away.
func (s *Supervisor) followOffer(state *fsm.State, consumer *fsm.Consumer) {
	cp, there := consumer.Copy(s.offer)
	switch {
	case there && cp.State < fsm.CopyStopping && !s.reportHazard(state, &cp),
		there && cp.State == fsm.CopyOffered,
		there && cp.State == fsm.CopyStarting && !cp.Standby && !s.host.mayStart(s.ref):
		return
	case there && cp.State < fsm.CopyStopping:
		s.host.start(&Copy{
			Ref: s.ref, ID: cp.ID, Standby: cp.Standby, Release: cp.Release,
			HasFiles: len(s.settings.Files) > 0 && !s.remote(), settings: s.settings, supervisor: s,
		})
	case there:
		s.host.Forget(s.offer)
	default:
		s.host.Forget(s.offer)
		if s.recovered || s.host.at.Now-s.notBefore > backoffMemory {
			s.backoff = 0
		}
		s.backoff = min(max(2*s.backoff, firstBackoff), lastBackoff)
		s.notBefore = s.host.at.Now + s.backoff
		s.recovered = false
	}
	s.offer = 0
	s.offered = false
}

// needsSetUp reports whether the state has yet to learn how the node runs the worker, as it has again after a restore.
func (s *Supervisor) needsSetUp(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.remote() || !state.Allows(fsm.KindSetUpWorker) {
		return false
	}
	_, known := b.WorkerNode(s.host.Self)
	return !known
}

func (s *Supervisor) setUp() {
	set := &s.settings
	s.call = s.host.propose(&fsm.SetUpWorker{Bot: s.ref.Bot, WorkerSetup: fsm.WorkerSetup{
		Node: s.host.Self, Supervisor: set.Supervisor, Paths: set.Files, HasFiles: set.HasFiles,
		AcceptsDeploys: set.AcceptsDeploys, NeedsRelease: set.NeedsRelease,
	}})
}

// makeOffer needs the bot's user id. Programs read it from their token, so a copy's key has it too.
func (s *Supervisor) makeOffer(state *fsm.State) {
	h := s.host
	b := state.Bot(s.ref.Bot)
	needsRules := len(s.settings.Files) > 0 || s.settings.NeedsRelease
	if b == nil || needsRules && !state.Allows(fsm.KindSetUpWorker) {
		s.user = 0
		s.notBefore = h.at.Now + offerAgainAfter
		return
	}
	s.user = cmp.Or(b.Cache().SelfID(), s.user)
	if s.user == 0 { // a new bot has no session yet: it waits for the intents that the program asks for
		s.call = &Call{}
		h.emit(FetchUser{s.call, s.ref.Bot})
		return
	}
	if s.offer == 0 {
		s.offer = h.NewID()
	}
	s.call = h.propose(&fsm.Offer{ConsumerRef: s.ref, Copy: fsm.Copy{
		ID: s.offer, Node: h.Self, Supervisor: s.settings.Supervisor, Where: s.settings.Name,
		WantsStandby: s.settings.Standby, Exclusive: !s.settings.Overlap && !s.settings.Standby,
	}})
}

// withdraw ends the copies of a link that has ended. It first removes the offer, which their end would start.
func (s *Supervisor) withdraw() {
	if s.offer != 0 && s.call == nil {
		s.call = s.host.propose(&fsm.UpdateCopy{ConsumerRef: s.ref, ID: s.offer, State: fsm.CopyGone})
	}
	if s.call.pending() {
		return
	}
	s.host.Forget(s.offer) // so a failure is left to the sweep
	for _, c := range s.copies {
		c.ended("lost the connection to the botnode process that supervises the worker", false)
	}
	s.over = true
}
