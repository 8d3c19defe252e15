package protocol

// interactionStage is how far a program has got with the event of an interaction.
//
//	notBegun -> listenersRun -> waitsForUser -> one of the three ends
//	    |            `------------------------> one of the three ends
//	    `-> sentAhead
type interactionStage uint8

const (
	notBegun interactionStage = iota
	// sentAhead is for an autocompletion that a copy has got before its turn. The node doesn't follow that run.
	sentAhead
	listenersRun
	// waitsForUser means that a listener has begun to wait for a user.
	waitsForUser
	// endedAndMayAnswer means that the listeners have ended, and that work which they haven't awaited may yet answer.
	endedAndMayAnswer
	// endedForGood means that the listeners have ended, and that no answer is expected any more.
	endedForGood
	// endedWithError is like endedForGood, because a listener has thrown.
	endedWithError
)

// interactionRun is the last run of an interaction at this node.
type interactionRun struct {
	stage interactionStage
	// copy is nil until a copy has begun the interaction.
	copy *WorkerCopy
	// beganAt and endedAt are when the event began and was finished.
	beganAt, endedAt Time
	// answers counts the run's first answers that are on their way, or have succeeded.
	answers int
	// again means that another copy may have run the interaction before.
	again bool
	// isLateCommand means that the interaction is a slash command, and is late: see delivery.isLate.
	isLateCommand bool
	// mayBeDeadMenu means that the interaction is a click that gets a notice if no listener answers it.
	mayBeDeadMenu bool
}

func (r *interactionRun) hasEnded() bool { return r.stage >= endedAndMayAnswer }

func (r *interactionRun) expectsAnswer() bool {
	return r.stage == listenersRun || r.stage == waitsForUser || r.stage == endedAndMayAnswer
}

// answerStage is how far the first answer to an interaction has got, over all runs. It only rises.
type answerStage uint8

const (
	answerUnsent answerStage = iota
	// answerSent means that some copy has sent a first answer, whatever became of it.
	answerSent
	// answerAccepted means that a first answer has succeeded at this node.
	answerAccepted
)

// firstAnswer is what this node knows of a program's first answer to an interaction.
type firstAnswer struct {
	stage answerStage
	// sentType is the type of the last answer that was sent, and acceptedType that of the one which has succeeded.
	sentType, acceptedType int
}

func (a *firstAnswer) raise(stage answerStage) { a.stage = max(a.stage, stage) }

func (a *firstAnswer) mayHaveReachedDiscord() bool { return a.stage != answerUnsent }
