package discordcheck

import (
	"context"
	"errors"
	"fmt"
)

// Outcome is what a check has found out about its assumption.
type Outcome int

// The outcomes of a check.
const (
	NotChecked Outcome = iota
	Passed
	Failed
)

// Result is the report of one check.
type Result struct {
	Name    string
	Outcome Outcome
	Message string // what was observed, or why nothing was
	Hint    string // what a failure means for a bot
}

// check tests one assumption that botnode makes about Discord. If the assumption holds, run returns a description of
// what it has observed. Otherwise run returns an error of type failure or skip. Any other error, such as an outage,
// says nothing about the assumption.
type check struct {
	name string
	run  func(*checker, context.Context) (string, error)
	hint string
}

// checks run in this order. The checks that need the user's click come first, so that the user can leave afterwards.
// Later checks need an old deferral and an old nonce, and both grow old while long_replay runs.
var checks = []check{
	{"deferral", (*checker).deferLate, "commands may fail while a bot is slow or restarts"},
	{"deferral_message", (*checker).readDeferralResponse, "a bot's own deferral gets another response if it is late"},
	{"second_answer", (*checker).answerAgain, "a handler that runs again may answer twice, or fail"},
	{"click_replay", (*checker).replayClick, "a failover may lose commands and clicks"},
	{"resume", (*checker).resumeDropped, "events may be lost or repeated when a node dies"},
	{"takeover", (*checker).resumeConnected, "events may be lost when a shard moves, or its node is cut off"},
	{"two_sessions", (*checker).compareSessions, "resharding and changes of intents may lose or repeat events"},
	{"event_order", (*checker).compareOrder, "a bot's cache may lack the bot's own changes"},
	{"nonce_event", (*checker).echoNonce, "a handler that runs again minutes after a crash may repeat a message"},
	{"nonce", (*checker).repeatNonce, "a failover may repeat messages"},
	{"voice_rejoin", (*checker).rejoinVoice, "a music bot may not play after a restart, or stay in its channel"},
	{"long_replay", (*checker).replayMany, "a long outage may lose events although the session is resumed"},
	{"old_nonce", (*checker).repeatOldNonce, "an outage of minutes may repeat messages"},
	{"late_answer", (*checker).answerLate, "users may get no answer to a deferred command"},
	{"follow_up", (*checker).followUp, "a private answer to a deferred command may be lost, or be public"},
	{"follow_up_cause", (*checker).readFollowUpCause, "the buttons of a late answer may not work"},
	{"guilds", (*checker).rebuildGuilds, "after a restart, a bot gets other guilds than it would from Discord"},
	{"sequence", (*checker).compareNumbers, "botnode drops an event whose number doesn't rise, as a repeat"},
	{"rate_limits", (*checker).countLimited, "replies may be late; is another program using this token?"},
}

// failure is an observation that contradicts an assumption.
type failure struct{ error }

func (f failure) Unwrap() error { return f.error }

func failf(format string, args ...any) error { return failure{fmt.Errorf(format, args...)} }

// skip says why a check doesn't apply to this run.
type skip string

func (s skip) Error() string { return string(s) }

// required wraps the error of a step that must work if the assumption holds. If Discord has refused or ignored the
// step, the result is a failure.
func required(step string, err error) error {
	if is[refusal](err) || is[gatewayError](err) {
		return failf("%s: %w", step, err)
	}
	return fmt.Errorf("%s: %w", step, err)
}

func is[E error](err error) bool {
	var target E
	return errors.As(err, &target)
}
