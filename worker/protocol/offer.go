package protocol

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/fsm"
)

// A worker is started by way of an offer. Each supervisor keeps one copy offered in the replicated state, which means
// "I would start this copy". The state picks an offered copy whenever it needs a new one: at the first start, after a
// crash, or for a deploy. The supervisor then starts that copy, and makes a new offer.

const (
	// After a copy has failed, the next offer waits for firstBackoff. The wait doubles with each failure, up to
	// lastBackoff.
	firstBackoff = 250 * time.Millisecond
	lastBackoff  = 30 * time.Second
	// backoffMemory is the time without a failure after which the wait is firstBackoff again.
	backoffMemory = 5 * time.Minute
	// offerAgainAfter is the wait after an offer that couldn't be made.
	offerAgainAfter = time.Second
)

// offer is the copy that a supervisor offers.
type offer struct {
	// id is 0 if there is no offer.
	id uint64
	// recorded means that the offer has committed. An offer with an id that isn't recorded has an unknown outcome.
	recorded bool
}

// backoff spaces out the starts of a program that keeps failing.
type backoff struct {
	nextOfferAt Time
	// wait is the wait that followed the last failure; 0 if the next wait is to be the shortest.
	wait time.Duration
	// recovered means that a copy has run well since the last failure.
	recovered bool
	// version is the consumer's version at the last step. It rises with each restart that an operator asks for.
	version uint64
}

func (b *backoff) noteFailure(now Time) {
	if b.recovered || now-b.nextOfferAt > backoffMemory {
		b.wait = 0
	}
	b.wait = min(max(2*b.wait, firstBackoff), lastBackoff)
	b.nextOfferAt = now + b.wait
	b.recovered = false
}

func (b *backoff) noteHealthyCopy() { b.recovered = true }

// noteVersion ends the wait when an operator has asked for a restart: the operator has probably mended something.
func (b *backoff) noteVersion(version uint64) {
	if version != b.version {
		b.version = version
		b.wait = 0
		b.nextOfferAt = 0
	}
}

// followOffer starts the offered copy when the replicated state says so, and notices when the offer is taken away.
func (s *Supervisor) followOffer(state *fsm.State, consumer *fsm.Consumer) {
	record, listed := consumer.Copy(s.offer.id)
	switch {
	case !listed: // the state takes a supervisor's offers away when one of its copies fails
		s.host.Forget(s.offer.id)
		s.backoff.noteFailure(s.host.at.Now)
	case record.State >= fsm.CopyStopping: // the start was called off
		s.host.Forget(s.offer.id)
	case s.mayStart(state, &record):
		s.host.startWorker(s, &record, s.replicatedPaths(state))
	default:
		return
	}
	s.offer = offer{}
}

// replicatedPaths returns the paths that are replicated for a copy that starts now.
func (s *Supervisor) replicatedPaths(state *fsm.State) []string {
	if s.isRemote() {
		return nil
	}
	return state.ReplicatedPaths(s.ref.Bot, s.settings.Files)
}

// mayStart reports whether the processes of an offered copy are to be started now.
func (s *Supervisor) mayStart(state *fsm.State, record *fsm.Copy) bool {
	// The hazard tells the state whether another copy may serve beside this one. It has to be recorded before the
	// start.
	if hazardIsRecorded := s.reportHazard(state, record); !hazardIsRecorded {
		return false
	}
	if record.State == fsm.CopyOffered { // the state hasn't picked the offer yet
		return false
	}
	if record.State == fsm.CopyStarting && !record.Standby {
		return s.host.mayStartCopy(s.ref) // an older copy at this node may still have its jobs and ports
	}
	return true
}

// needsSetUp reports whether the replicated state has yet to learn how this node runs the worker: which files are
// replicated, and whether it accepts deploys. The state has to learn that again after a restore.
func (s *Supervisor) needsSetUp(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.isRemote() || !state.Allows(fsm.KindSetUpWorker) {
		return false
	}
	_, known := b.WorkerNode(s.host.Self)
	return !known
}

func (s *Supervisor) proposeSetUp() {
	settings := &s.settings
	s.call = s.host.propose(&fsm.SetUpWorker{Bot: s.ref.Bot, WorkerSetup: fsm.WorkerSetup{
		Node: s.host.Self, Supervisor: settings.Supervisor, Paths: settings.Files, HasFiles: settings.HasFiles,
		AcceptsDeploys: settings.AcceptsDeploys, NeedsRelease: settings.NeedsRelease,
	}})
}

func (s *Supervisor) fileLimits() fsm.FileLimits {
	return fsm.FileLimits{Unable: s.settings.NoFiles, Private: s.settings.PrivatePaths}
}

// needsFileLimits reports whether the replicated state has yet to learn which paths this node can't replicate.
func (s *Supervisor) needsFileLimits(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.isRemote() || !state.Allows(fsm.KindReportFileLimits) {
		return false
	}
	n, _ := b.WorkerNode(s.host.Self)
	return !n.Limits.Equal(s.fileLimits())
}

// makeOffer proposes an offer. It first finds out the bot's user id, because programs read that id from their token,
// and so the key that a copy gets in place of the token has to contain it.
func (s *Supervisor) makeOffer(state *fsm.State) {
	h := s.host
	b := state.Bot(s.ref.Bot)
	usesFilesOrReleases := len(s.settings.Files) > 0 || s.settings.NeedsRelease
	rulesAreTooOld := usesFilesOrReleases && !state.Allows(fsm.KindSetUpWorker)
	if b == nil || rulesAreTooOld {
		s.botUser = 0
		s.backoff.nextOfferAt = h.at.Now + offerAgainAfter
		return
	}
	s.botUser = cmp.Or(b.Cache().SelfID(), s.botUser)
	if s.botUser == 0 { // a new bot has no session yet, since it waits for the intents that the program will ask for
		s.call = &Call{}
		h.emit(FetchUser{s.call, s.ref.Bot})
		return
	}
	if s.offer.id == 0 {
		s.offer.id = h.NewID()
	}
	s.call = h.propose(&fsm.Offer{ConsumerRef: s.ref, Copy: fsm.Copy{
		ID: s.offer.id, Node: h.Self, Supervisor: s.settings.Supervisor, Where: s.settings.Name,
		WantsStandby: s.settings.Standby, Exclusive: !s.settings.Overlap && !s.settings.Standby,
	}})
}

// withdraw is the step of a supervisor whose link has ended. It removes the supervisor's offer first, and only then
// reports its copies as ended. In the other order, the replicated state would pick this offer to replace those copies.
func (s *Supervisor) withdraw() {
	if s.offer.id != 0 && s.call == nil {
		s.call = s.host.propose(&fsm.UpdateCopy{ConsumerRef: s.ref, ID: s.offer.id, State: fsm.CopyGone})
	}
	if s.call.pending() {
		return
	}
	s.host.Forget(s.offer.id) // if the proposal has failed, the host's sweep removes the offer
	lost := exit{description: "lost the connection to the botnode process that supervises the worker"}
	for _, c := range s.copies {
		c.processesExited(lost, causeOutside)
	}
	s.linkState = linkOver
}
