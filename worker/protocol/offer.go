package protocol

import (
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
)

// A worker is started by way of an offer. Each supervisor keeps one copy offered in the replicated state, which means
// "I would start this copy". The state picks an offered copy whenever it needs a new one: at the first start, after a
// crash, or for a deploy. The supervisor then starts that copy, and makes a new offer. If supervisors start
// the parts of the worker, each supervisor also keeps a copy offered for each part.

const (
	// After a copy has failed, the next offer waits for firstBackoff. The wait doubles with each failure, up to
	// lastBackoff.
	firstBackoff = 250 * time.Millisecond
	lastBackoff  = 30 * time.Second
	// backoffMemory is the time without a failure after which the wait is firstBackoff again.
	backoffMemory = 5 * time.Minute
	// offerAgainAfter is the wait after an offer that couldn't be made.
	offerAgainAfter = time.Second
	// longestCodeLoad is how long a process counts as loading its code, unless it contacts the node sooner. A program
	// that takes longer to log in is probably waiting for something, and leaves the processors free.
	longestCodeLoad = 2 * time.Second
)

// offerer keeps one copy of a supervisor offered for one consumer.
type offerer struct {
	supervisor *Supervisor
	ref        fsm.ConsumerRef
	// ownShards are set if the consumer is the part that the supervisor's environment names.
	ownShards fsm.ShardList
	// settings are those of the copies.
	settings link.Settings

	offer   offer
	backoff backoff
	// hasGivenUpStart means that a copy of this supervisor was too slow to start, and that no other copy has
	// become active since. lastActive is the id of the last copy that has.
	hasGivenUpStart bool
	lastActive      uint64
	// call is the proposal of the offer or of its withdrawal, and hazardCall the last proposal of reportHazard.
	call, hazardCall *Call
}

// offer is the copy that a supervisor offers.
type offer struct {
	// id is 0 if there is no offer.
	id uint64
	// recorded means that the offer has committed. An offer with an id that isn't recorded has an unknown outcome, or
	// is paused.
	recorded bool
}

// backoff spaces out the starts of a program that keeps failing.
type backoff struct {
	nextOfferAt Time
	// wait is the wait that followed the last failure; 0 if the next wait is to be the shortest.
	wait time.Duration
	// recovered means that a copy has run well since the last failure.
	recovered bool
	// operator is what operators had done at the last step.
	operator operatorActions
}

// operatorActions changes whenever an operator does something that may mend a failing program.
type operatorActions struct {
	version  uint64 // of the consumer. It rises with each restart that an operator asks for
	loneExec uint64 // the id of the exec for which the worker is stopped, or 0
	lastPut  uint64 // the number of the last put or restore of files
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

// noteOperator ends the wait when an operator has acted: the operator has probably mended something.
func (b *backoff) noteOperator(actions operatorActions) {
	if actions != b.operator {
		b.operator = actions
		b.wait = 0
		b.nextOfferAt = 0
	}
}

// chooseOfferers gives the supervisor an offerer for each consumer that it can run, and drops the others.
func (s *Supervisor) chooseOfferers(state *fsm.State) {
	names, ownShards := s.consumersToOffer(state)
	s.offerers = slices.DeleteFunc(s.offerers, func(o *offerer) bool {
		isNeedless := !slices.Contains(names, o.ref.Consumer)
		if isNeedless && o.offer.id != 0 {
			s.host.Forget(o.offer.id) // if the state still has the offer, the host's sweep removes it
		}
		return isNeedless
	})
	for _, name := range names {
		ref := fsm.ConsumerRef{Bot: s.ref.Bot, Consumer: name}
		if s.offererOf(ref) == nil {
			s.offerers = append(s.offerers, &offerer{
				supervisor: s, ref: ref, ownShards: ownShards, settings: s.settingsFor(consumerOf(state, ref)),
			})
		}
	}
}

// settingsFor returns the settings of a consumer's copies. A manager talks to one process for each of its children, so
// such a part has neither an overlap nor a standby.
func (s *Supervisor) settingsFor(consumer *fsm.Consumer) link.Settings {
	settings := s.settings
	if consumer.Source == fsm.FromManager {
		settings.Overlap = false
		settings.Standby = false
	}
	return settings
}

// consumersToOffer returns the names of the consumers that the supervisor can run. If its environment names shards,
// that is only their part.
func (s *Supervisor) consumersToOffer(state *fsm.State) (names []string, ownShards fsm.ShardList) {
	b := state.Bot(s.ref.Bot)
	if b == nil {
		return []string{fsm.WorkerConsumer}, ownShards
	}
	if shards, err := fsm.NewShardList(s.settings.Shards, s.settings.TotalShards); err == nil && !b.Config.HasRanges() {
		return []string{fsm.PartConsumer(shards)}, shards
	}
	names = []string{fsm.WorkerConsumer}
	b.WorkerConsumers(func(part *fsm.Consumer) {
		if part.Source == fsm.FromSetting || part.Source == fsm.FromManager {
			names = append(names, part.Name)
		}
	})
	return names, ownShards
}

// offererOf returns the supervisor's offerer for a consumer, or nil.
func (s *Supervisor) offererOf(ref fsm.ConsumerRef) *offerer {
	if i := slices.IndexFunc(s.offerers, func(o *offerer) bool { return o.ref == ref }); i >= 0 {
		return s.offerers[i]
	}
	return nil
}

// follow acts on what has become of the offer.
func (o *offerer) follow(state *fsm.State) {
	if o.call.pending() {
		return
	}
	if o.call != nil {
		o.offer.recorded = o.call.succeeded()
		o.call = nil
		if !o.offer.recorded {
			o.backoff.nextOfferAt = o.supervisor.host.at.Now + offerAgainAfter
		}
	}
	consumer := consumerOf(state, o.ref)
	o.followSettings(consumer)
	active, hasActive := consumer.Active()
	if hasActive && o.supervisor.runs(&active) && active.Parent == 0 {
		o.reportHazard(&active) // its overlap may have ended
	}
	if hasActive && active.ID != o.lastActive {
		o.lastActive = active.ID
		o.hasGivenUpStart = false
	}
	if o.offer.recorded {
		o.followOffer(state, consumer)
	}
	if !o.ownShards.IsZero() { // such a part is made anew after each failed start, which is no operator's restart
		consumer = consumerOf(state, o.supervisor.ref)
	}
	actions := operatorActions{version: consumer.Version}
	if b := state.Bot(o.ref.Bot); b != nil {
		lone, _ := b.LoneExec()
		actions.loneExec = lone.ID
		actions.lastPut = b.Files.PutRev
	}
	o.backoff.noteOperator(actions)
}

// followOffer starts the offered copy when the replicated state says so, and notices when the offer is taken away.
func (o *offerer) followOffer(state *fsm.State, consumer *fsm.Consumer) {
	h := o.supervisor.host
	record, listed := consumer.Copy(o.offer.id)
	switch {
	case !listed: // the state takes a supervisor's offers away when one of its copies fails
		h.Forget(o.offer.id)
		o.backoff.noteFailure(h.at.Now)
	case record.IsPaused: // after the pause makeOffer repeats the offer, which lets it start
		o.backoff.noteFailure(h.at.Now)
		o.offer.recorded = false
		return
	case record.State >= fsm.CopyStopping: // the start was called off
		h.Forget(o.offer.id)
	case o.mayStart(state, &record):
		h.startWorker(o, state, &record)
	default:
		return
	}
	o.offer = offer{}
}

// replicatedPaths returns the paths that are replicated for a copy that starts now.
func (s *Supervisor) replicatedPaths(state *fsm.State) []string {
	if s.isRemote() {
		return nil
	}
	return state.ReplicatedPaths(s.ref.Bot, s.settings.Files)
}

// mayStart reports whether the processes of an offered copy are to be started now.
func (o *offerer) mayStart(state *fsm.State, record *fsm.Copy) bool {
	// The hazard tells the state whether another copy may serve beside this one. It has to be recorded before the
	// start.
	if hazardIsRecorded := o.reportHazard(record); !hazardIsRecorded {
		return false
	}
	if record.State == fsm.CopyOffered { // the state hasn't picked the offer yet
		return false
	}
	if !o.supervisor.isFresh(o.supervisor.host.at) { // the cluster may have given the start to another node meanwhile
		return false
	}
	if consumerOf(state, o.ref).IsPart() && !o.supervisor.hasRoomForAStart() {
		return false
	}
	if record.State == fsm.CopyStarting && !record.Standby {
		return o.supervisor.host.mayStartCopy(o.ref) // an older copy at this node may still have its jobs and ports
	}
	return true
}

// hasRoomForAStart reports whether another part may start now. The parts of a lost machine would otherwise start all at
// once, and take the processors from the node and from the parts that serve.
func (s *Supervisor) hasRoomForAStart() bool {
	serves := func(c *WorkerCopy) bool { return c.status.state == fsm.CopyActive && !c.Shards.IsZero() }
	if s.settings.StartsAtOnce == 0 || !slices.ContainsFunc(s.copies, serves) {
		return true
	}
	loading := 0
	for _, c := range s.copies {
		if !c.life.processes.haveMadeContact() && !s.host.due(c.life.startup.beganAt+longestCodeLoad) {
			loading++
		}
	}
	return loading < s.settings.StartsAtOnce
}

// makeOffer proposes an offer, if there is none and one is due.
func (o *offerer) makeOffer() {
	h := o.supervisor.host
	if o.offer.recorded || o.call != nil || !h.due(o.backoff.nextOfferAt) {
		return
	}
	if o.offer.id == 0 {
		o.offer.id = h.NewID()
	}
	settings := &o.settings
	o.call = h.propose(&fsm.Offer{ConsumerRef: o.ref, Shards: o.ownShards, Copy: fsm.Copy{
		ID: o.offer.id, Node: h.Self, Supervisor: settings.Supervisor, Where: settings.Name,
		WantsStandby: settings.Standby, Exclusive: !settings.Overlap && !settings.Standby,
	}})
}

func (o *offerer) awaitsCall() bool { return o.call.pending() }

// withdraw is the step of a supervisor whose link has ended. It removes the supervisor's offers first, and only then
// reports its copies as ended. In the other order, the replicated state would pick these offers to replace those
// copies.
func (s *Supervisor) withdraw() {
	for _, o := range s.offerers {
		if o.offer.id != 0 && o.call == nil {
			o.call = s.host.propose(&fsm.UpdateCopy{ConsumerRef: o.ref, ID: o.offer.id, State: fsm.CopyGone})
		}
	}
	if slices.ContainsFunc(s.offerers, (*offerer).awaitsCall) {
		return
	}
	for _, o := range s.offerers {
		s.host.Forget(o.offer.id) // if the proposal has failed, the host's sweep removes the offer
	}
	lost := exit{description: "lost the connection to the botnode process that supervises the worker"}
	for _, c := range s.copies {
		c.life.processesExited(lost, causeOutside)
	}
	s.linkState = linkOver
}
