package bots

import "time"

const (
	// roundsToLack is in how many rounds in a row a node has to fail while another node succeeds.
	roundsToLack = 4
	// firstProbation is how long Discord has to answer again before the node no longer lacks it. Each relapse, up to
	// maxRelapses, makes that four times as long, so that the bot doesn't follow a line that comes and goes.
	firstProbation = 30 * time.Second
	maxRelapses    = 3
	// forgiveAfter is the time without a lack after which the next one is no relapse.
	forgiveAfter = time.Hour
)

// lack decides from the results of a node's rounds whether the node lacks Discord.
type lack struct {
	isLacking    bool
	lonelyRounds int       // failed rounds in a row in which another node has succeeded
	worksSince   time.Time // zero after a failed round
	endedAt      time.Time // when isLacking last became false
	relapses     int
}

// failed records a round that hasn't reached Discord. isAlone means that another node has reached it right afterwards.
func (l *lack) failed(now time.Time, isAlone bool) {
	l.worksSince = time.Time{}
	if !isAlone || l.isLacking {
		l.lonelyRounds = 0
		return
	}
	l.lonelyRounds++
	if l.lonelyRounds < roundsToLack {
		return
	}
	l.isLacking = true
	l.relapses = min(l.relapses+1, maxRelapses)
	if now.Sub(l.endedAt) >= forgiveAfter {
		l.relapses = 0
	}
}

// succeeded records a round that has reached Discord. isNeeded ends the probation early.
func (l *lack) succeeded(now time.Time, isNeeded bool) {
	l.lonelyRounds = 0
	if l.worksSince.IsZero() {
		l.worksSince = now
	}
	hasPassed := l.hasWorkedFor(firstProbation<<(2*l.relapses), now)
	if l.isLacking && (hasPassed || isNeeded) {
		l.isLacking = false
		l.endedAt = now
	}
}

func (l *lack) hasWorkedFor(d time.Duration, now time.Time) bool {
	return !l.worksSince.IsZero() && now.Sub(l.worksSince) >= d
}
