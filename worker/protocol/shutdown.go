package protocol

// phase is how far a copy has got with stopping. It only rises. A ClientCopy skips the phases that concern processes
// and requests, and a WorkerCopy skips idling.
type phase uint8

const (
	// serving means that the copy has no reason to stop.
	serving phase = iota
	// halted means that the copy has a reason to stop. Its next step begins the following phase.
	halted
	// closingLinks reads what the links of a crashed copy still report.
	closingLinks
	// remembering waits until Discord's answers to the copy's requests are stored for the next run.
	remembering
	// acking waits for the commit of the copy's last progress.
	acking
	// stopping waits for the commit of fsm.CopyStopping, which passes the unfinished events to the next copy, and for
	// the other parts that may still call this one.
	stopping
	// exiting waits for the copy's processes to end.
	exiting
	// removing waits for the commit of fsm.CopyGone.
	removing
	// idling keeps a replaced client connected while its successor is active.
	idling
	// over means that the host can drop the copy.
	over
)

// stopCause is the kind of reason for which a copy stops.
type stopCause uint8

const (
	// causePlanned is a restart or a deploy.
	causePlanned stopCause = iota
	// causeFault is an exit of the program that botnode has not asked for, or another error of the program.
	causeFault
	// causeDisconnected is a link or a gateway connection that has closed. The exit status, which the supervisor
	// reports later, will be a better explanation.
	causeDisconnected
	// causeStartTimeout is a program that did not get ready in time. Only its output can tell why.
	causeStartTimeout
	// causeGivenUp is a copy whose running events are not waited for any longer. Those that have begun don't run again.
	causeGivenUp
	// causeRemoved is a copy that the replicated state no longer lists.
	causeRemoved
	// causeOutside is a fault for which neither the program nor an event is to blame.
	causeOutside
	// causeMissingChild is a program that doesn't start a process for some of its shards. No event is to blame.
	causeMissingChild
)

const (
	whyRemoved      = "the cluster no longer lists this worker process, usually because its node stopped responding"
	whyDisconnected = "the worker's gateway connection closed"
)

// shutdown is why a copy stops, and how far it has got with that.
type shutdown struct {
	phase phase
	// since is when the phase began, and call is the action that it waits for, if any.
	since Time
	call  *Call

	cause stopCause
	// why explains the cause to the operator. It is empty if nothing went wrong.
	why string
	// lacksDiscord means that a copy was given up because of its node, so that its events may succeed on another.
	lacksDiscord bool
}

// begin records the reason to stop. It reports false, and changes nothing, if the copy has a reason already.
func (s *shutdown) begin(cause stopCause, why string) bool {
	if s.phase != serving {
		return false
	}
	s.phase = halted
	s.cause = cause
	s.why = why
	return true
}

// enter begins a phase.
func (s *shutdown) enter(p phase, now Time) {
	s.phase = p
	s.since = now
	s.call = nil
}

// isUnplanned reports whether the copy stops because something went wrong.
func (s *shutdown) isUnplanned() bool { return s.why != "" }

// blamesProgram reports whether the program, or an event that it ran, may be what went wrong.
func (s *shutdown) blamesProgram() bool {
	return s.isUnplanned() && s.cause != causeOutside && s.cause != causeMissingChild
}

// markPlanned records that what looked like a crash has turned out to be an exit on purpose.
func (s *shutdown) markPlanned() {
	s.why = ""
	if s.cause == causeDisconnected {
		s.cause = causePlanned
	}
}
