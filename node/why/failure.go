package why

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/interactions"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// Discord's error codes, from topics/opcodes-and-status-codes.mdx.
const (
	codeUnknownChannel     = 10003
	codeUnknownInteraction = 10062
	codeMissingAccess      = 50001
	codeMissingPermissions = 50013
	codeInvalidToken       = 50027
)

// refusals explains the other codes that commonly keep an answer from a user.
var refusals = map[int]string{
	10008:  "the message was deleted",
	10015:  "the interaction's token is invalid or has expired",
	40060:  "the interaction was already answered",
	50006:  "the message is empty",
	50007:  "the user doesn't accept direct messages from the bot",
	50035:  "the request's body is invalid",
	50083:  "the thread is archived",
	160005: "the thread is locked",
	200000: "the guild's AutoMod blocked the message",
}

// letterPreamble matches what a dead letter's error says before the handler's own error. $1 is the mark of a refusal.
var letterPreamble = regexp.MustCompile(
	`^(` + regexp.QuoteMeta(fsm.RefusedMark) + `)?handler \S+: (another attempt would fail, too: )?`)

// failure explains what went wrong, in the event's own runs or in the timers that they have set.
func (env *environment) failure(f *facts) (api.Verdict, bool) {
	v, ok := env.ownFailure(f)
	if !ok {
		v, ok = env.followedFailure(f)
	}
	if r, replied := f.firstReply(); ok && replied {
		v.Message = fmt.Sprintf("answered after %s, but %s", formatDuration(r.at.Sub(f.At)), v.Message)
	}
	return v, ok
}

// ownFailure explains what went wrong in the event's own runs.
func (env *environment) ownFailure(f *facts) (api.Verdict, bool) {
	for _, r := range f.lastRuns() {
		if r.hasFailed() {
			return f.withRetryInfo(env.failedRun(f, r), r.Handler), true
		}
	}
	if d := f.dead; d != nil { // the failed run's record is gone, or the run crashed its process
		handlers := strings.Join(d.Entry.Handlers, ", ")
		r := &run{Run: story.Run{Handler: handlers, End: story.DeadLetter, Err: d.Reason()}}
		r.Err = letterPreamble.ReplaceAllString(r.Err, "$1")
		return f.withRetryInfo(env.failedRun(f, r), ""), true
	}
	if v, ok := env.caughtError(f); ok {
		return v, true
	}
	if _, replied := f.firstReply(); replied {
		return api.Verdict{}, false
	}
	// A handler may have ignored the error of its answer, and succeeded.
	for _, r := range slices.Backward(f.runs) {
		succeededAnyway := r.End == story.Done || r.End == story.Late
		if q := r.failedAnswer(); q != nil && succeededAnyway {
			return env.failedRequest(f, r, q), true
		}
	}
	return api.Verdict{}, false
}

// followedFailure explains what went wrong in a timer that one of the event's runs has set.
func (env *environment) followedFailure(f *facts) (api.Verdict, bool) {
	for _, t := range f.timers() {
		if t.fired == nil {
			continue
		}
		if v := env.verdict(t.fired); v.Level == levelError {
			if !t.announces() {
				v.Message = fmt.Sprintf("in timer %s: %s", t.Name, v.Message)
			}
			return v, true
		}
	}
	return api.Verdict{}, false
}

// withRetryInfo adds what becomes of the event after a handler's failure.
func (f *facts) withRetryInfo(v api.Verdict, handler string) api.Verdict {
	switch {
	case slices.Contains(f.pending, handler):
		v.Message += "; the event will be tried again"
	case f.canBeRetried() && v.Cause != channelDeleted.code:
		v.Hint += fmt.Sprintf("; `botnode dead-letter retry %d` retries the event", f.Pos)
		v.Hint = strings.TrimPrefix(v.Hint, "; ")
	}
	return v
}

// canBeRetried reports whether the event is a dead letter that a retry may answer.
func (f *facts) canBeRetried() bool {
	return f.dead != nil && !f.isInteraction() && !slices.ContainsFunc(f.dead.Entry.Handlers, isConsumer)
}

// failedRun explains why a run has failed.
func (env *environment) failedRun(f *facts, r *run) api.Verdict {
	name := f.handlerName(r.Handler)
	_, value, hasPanicMark := strings.Cut(r.Err, panicMark)
	lastAttemptPanicked := r.End == story.DeadLetter && hasPanicMark
	if r.End == story.Panicked || lastAttemptPanicked {
		return panicked.say("see the stack trace in the node's log",
			"%s panicked: %s", name, brief(cmp.Or(value, r.Err)))
	}
	if q := r.blamed(); q != nil {
		return env.failedRequest(f, r, q)
	}
	if r.timedOut() {
		return tooSlow.say("make the handler faster, or raise its timeout", "%s timed out", name)
	}
	if strings.HasPrefix(r.Err, fsm.RefusedMark) {
		return refused.say("", "Discord refused: %s", brief(r.Err))
	}
	return failed.say("", "%s failed: %s", name, brief(r.Err))
}

// timedOut reports whether a run took too long. A last attempt ends as DeadLetter whatever its cause, so there only the
// error's text tells.
func (r *run) timedOut() bool {
	if r.End == story.DeadLetter {
		return strings.Contains(r.Err, timeoutMark)
	}
	return r.End == story.TimedOut
}

// failedAnswer returns the run's last attempt to answer, if that failed.
func (r *run) failedAnswer() *story.Request {
	for i := range slices.Backward(r.Requests) {
		if q := &r.Requests[i]; q.Answer || q.Deferral {
			if succeeded(q) || inFlight(q) {
				return nil
			}
			return q
		}
	}
	return nil
}

// ignoredRefusal returns the last request that the node refused, or that Discord refused for lack of a permission, with
// its run; nil if there is none. It is asked about events whose runs have succeeded all the same.
func (f *facts) ignoredRefusal() (*run, *story.Request) {
	for _, r := range slices.Backward(f.runs) {
		if r.End != story.Late && !slices.Contains(f.lastRuns(), r) {
			continue
		}
		for i := range slices.Backward(r.Requests) {
			q := &r.Requests[i]
			lackedPermission := q.Code == codeMissingPermissions || q.Code == codeMissingAccess
			if (lackedPermission || q.RefusedByNode()) && !r.retriedOK(i) {
				return r, q
			}
		}
	}
	return nil, nil
}

// blamed returns the request that made a run fail, or nil. Not every failed request is to blame: a handler may expect
// an error, as in a look-up, and then fail for another reason.
func (r *run) blamed() *story.Request {
	for i := range slices.Backward(r.Requests) {
		q := &r.Requests[i]
		if q.Code != 0 && strings.Contains(r.Err, strconv.Itoa(q.Code)) {
			return q // the run's error quotes Discord's code for this request
		}
		unserved := q.Status == 0 || q.Status == http.StatusTooManyRequests || q.Status/100 == 5 || q.RefusedByNode()
		cutShort := r.timedOut() && q.Took < r.Took/2 // the run's time was spent elsewhere
		if unserved && !cutShort && !r.retriedOK(i) {
			return q
		}
	}
	q := r.failedAnswer()
	// Before a rerun, a node sends a deferral only to learn whether the interaction has an answer.
	isCheckOfNode := q != nil && q.Deferral && q.Code == rest.CodeAcknowledged
	if r.timedOut() || isCheckOfNode {
		return nil
	}
	return q
}

// retriedOK reports whether the run's request with the index i was followed by a successful request to the same route.
func (r *run) retriedOK(i int) bool {
	return slices.ContainsFunc(r.Requests[i+1:], func(later story.Request) bool {
		return succeeded(&later) && later.Method == r.Requests[i].Method && later.Route == r.Requests[i].Route
	})
}

const (
	hintLimit = "send fewer requests of the kind that is rate limited"
	hintView  = "give the bot the View Channel permission in that channel"
)

// failedRequest explains why a request of a run has failed.
func (env *environment) failedRequest(f *facts, r *run, q *story.Request) api.Verdict {
	route := q.Method + " " + q.Route
	channel := env.names.channel(cmp.Or(q.Channel, f.Channel))
	switch {
	case q.RefusedByNode():
		return nodeRefused.say("`botnode errors` shows how often this happens",
			"botnode refused %s with status %d: %s", route, q.Status, q.Err)
	case q.Code == codeUnknownInteraction:
		return env.expired(f, r, q)
	case q.Code == codeInvalidToken && q.Began.Sub(f.At) >= interactions.TokenWindow:
		return tooSlow.say("send a message to the channel instead",
			"the answer was sent after %s, but an interaction expires after 15 minutes",
			formatDuration(q.Began.Sub(f.At)))
	case q.Code == codeUnknownChannel:
		return channelDeleted.say("", "Discord refused: %s was deleted", channel)
	case q.Code == codeMissingAccess && q.Channel != 0:
		return missingPermission.say(hintView, "Discord refused: the bot can't see %s", channel)
	case q.Code == codeMissingPermissions || q.Code == codeMissingAccess:
		return env.lackedPermission(q, channel)
	case q.Code == rest.CodeSlowMode:
		return rateLimited.say("give the bot the Bypass Slowmode permission in that channel",
			"Discord refused: %s is in slow mode", channel)
	case q.Status == http.StatusTooManyRequests, q.Status == 0 && heldByLimit(q):
		return rateLimited.say(hintLimit, "%s was rate limited; gave up after %s", route, formatDuration(q.Took))
	case q.Status == 0:
		return failed.say("", "%s got no response: %s", route, brief(cmp.Or(q.Err, r.Err)))
	case q.Status >= http.StatusInternalServerError:
		return discordFailed.say("", "Discord server error on %s: status %d", route, q.Status)
	case q.Field != "":
		return refused.say("", "Discord refused: the field %s of the request's body is invalid", q.Field)
	case refusals[q.Code] != "":
		return refused.say("", "Discord refused: %s", refusals[q.Code])
	}
	return refused.say("", "Discord refused %s, with status %d and code %d", route, q.Status, q.Code)
}

// heldByLimit reports whether a request without a response was never sent because of a rate limit. Either it has waited
// for most of its time, or it failed at once because the wait was known to be too long. Only the error's text tells the
// latter.
func heldByLimit(q *story.Request) bool {
	return q.Waited >= max(noticeableWait, q.Took/2) || strings.Contains(q.Err, "rate limited")
}

// lackedPermission explains a request that Discord has refused for lack of a permission, and names the permission if
// the route tells it.
func (env *environment) lackedPermission(q *story.Request, channel string) api.Verdict {
	needs := permissionFor[q.Method+" "+q.Route]
	switch {
	case needs != "" && q.Channel == 0:
		return missingPermission.say(
			"give the bot's role that permission, and rank the role above the roles that the bot manages",
			"Discord refused %s %s, which needs %s", q.Method, q.Route, needs)
	case needs != "":
		return missingPermission.say("give the bot that permission in that channel",
			"Discord refused %s %s in %s, which needs %s", q.Method, q.Route, channel, needs)
	case q.Channel == 0:
		return missingPermission.say(
			"give the bot's role that permission, and rank the role above the roles that the bot manages",
			"Discord refused: the bot lacks the permission for %s %s", q.Method, q.Route)
	case q.Method != http.MethodPost || !strings.HasSuffix(q.Route, "/messages"):
		return missingPermission.say("give the bot that permission in that channel",
			"Discord refused: the bot lacks the permission for %s %s in %s", q.Method, q.Route, channel)
	case env.writable[q.Channel]:
		return missingPermission.say(
			"the bot currently has the Send Messages permission in that channel; "+
				"check whether it may also send embeds, files and replies",
			"Discord refused: the bot lacked a permission for its message in %s", channel)
	}
	return missingPermission.say("give the bot the Send Messages permission in that channel",
		"Discord refused: the bot may not write in %s", channel)
}

// expired explains an interaction whose first answer came too late for Discord. It names the step that took most of the
// time: the way to the bot, the wait for the handler, or the handler itself.
func (env *environment) expired(f *facts, r *run, q *story.Request) api.Verdict {
	if v, ok := env.expiredInOutage(f, q.Began.Add(q.Took)); ok {
		return v
	}
	const rule = "Discord requires the first answer within 3 s"
	late := f.At.Sub(f.sent())
	queued := r.Began.Sub(f.At)
	worked := q.Began.Add(q.Took).Sub(r.Began)
	switch max(late, queued, worked) {
	case worked:
		return tooSlow.say("defer the interaction's response before doing slow work",
			"%s took %s to answer, and %s", f.handlerName(r.Handler), formatDuration(worked), rule)
	case queued:
		return tooOld.say("`botnode status` shows whether the handlers keep up",
			"the interaction waited %s for its handler, and %s", formatDuration(queued), rule)
	}
	return tooOld.say("", "the interaction reached the bot %s after it was sent, and %s", formatDuration(late), rule)
}

// expiredInOutage explains an event that became too old while the cluster was down. noticed is when the event was found
// to be too old.
func (env *environment) expiredInOutage(f *facts, noticed time.Time) (api.Verdict, bool) {
	down, was := env.downBetween(f.sent(), f.sent().Add(min(interactions.AnswerWindow, noticed.Sub(f.sent()))))
	return outage.say(hintOutage,
		"the cluster was down for %s; when it came back, it was too late to answer", formatDuration(down)), was
}
