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

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/interactions"
	"github.com/botnode/botnode/internal/story"
)

// Discord's error codes, from topics/opcodes-and-status-codes.mdx.
const (
	codeUnknownChannel     = 10003
	codeUnknownInteraction = 10062
	codeSlowMode           = 20016
	codeMissingAccess      = 50001
	codeMissingPermissions = 50013
	codeInvalidToken       = 50027
)

// refusals explains the other codes that commonly keep an answer from a user.
var refusals = map[int]string{
	10008:  "the message was deleted",
	10015:  "the interaction's token is unknown",
	40060:  "the interaction had an answer already",
	50006:  "the message is empty",
	50007:  "the user takes no direct messages from the bot",
	50035:  "the request's body is invalid",
	50083:  "the thread is archived",
	160005: "the thread is locked",
	200000: "the guild's AutoMod blocked the message",
}

// letterPreamble matches what a dead letter says before the handler's own error. $1 is the mark of a refusal.
var letterPreamble = regexp.MustCompile(
	`^(` + regexp.QuoteMeta(fsm.RefusedMark) + `)?handler \S+: (another attempt would fail, too: )?`)

// failure explains what went wrong, in the event's runs or in what followed from them.
func (w *world) failure(f *facts) (admin.Verdict, bool) {
	v, ok := w.ownFailure(f)
	if !ok {
		v, ok = w.followedFailure(f)
	}
	if r, replied := f.firstReply(); ok && replied {
		v.Message = fmt.Sprintf("answered after %s, but %s", lasting(r.at.Sub(f.At)), v.Message)
	}
	return v, ok
}

func (w *world) ownFailure(f *facts) (admin.Verdict, bool) {
	for _, r := range f.lastRuns() {
		if r.hasFailed() {
			return f.withOutlook(w.failedRun(f, r), r.Handler), true
		}
	}
	if d := f.dead; d != nil { // its run's record is gone, or the run ended its process
		r := &run{Run: story.Run{Handler: strings.Join(d.Entry.Handlers, ", "), End: story.DeadLetter, Err: d.Err}}
		r.Err = letterPreamble.ReplaceAllString(r.Err, "$1")
		return f.withOutlook(w.failedRun(f, r), ""), true
	}
	if _, replied := f.firstReply(); replied {
		return admin.Verdict{}, false
	}
	for _, r := range slices.Backward(f.runs) { // the handler has ignored the error
		if q := r.failedAnswer(); q != nil && (r.End == story.Done || r.End == story.Late) {
			return w.failedRequest(f, r, q), true
		}
	}
	return admin.Verdict{}, false
}

func (w *world) followedFailure(f *facts) (admin.Verdict, bool) {
	for _, t := range f.timers() {
		if t.fired == nil {
			continue
		}
		if v := w.verdict(t.fired); v.Level == levelError {
			if !t.announces() {
				v.Message = fmt.Sprintf("at timer %s: %s", t.Name, v.Message)
			}
			return v, true
		}
	}
	return admin.Verdict{}, false
}

// withOutlook adds what becomes of the event after a handler's failure.
func (f *facts) withOutlook(v admin.Verdict, handler string) admin.Verdict {
	switch {
	case slices.Contains(f.pending, handler):
		v.Message += "; it will be tried again"
	case f.canBeRetried() && v.Cause != channelDeleted.code:
		v.Hint += fmt.Sprintf("; `botnode dead-letter retry %d` runs it again", f.Pos)
		v.Hint = strings.TrimPrefix(v.Hint, "; ")
	}
	return v
}

// canBeRetried reports whether the event is a dead letter that a retry may answer.
func (f *facts) canBeRetried() bool {
	return f.dead != nil && !f.isInteraction() && !slices.ContainsFunc(f.dead.Entry.Handlers, isConsumer)
}

func (w *world) failedRun(f *facts, r *run) admin.Verdict {
	name := f.runner(r.Handler)
	_, value, hasValue := strings.Cut(r.Err, "panic: ")
	if r.End == story.Panicked || r.End == story.DeadLetter && hasValue {
		return panicked.say("the node's log has the stack", "%s panicked: %s", name, brief(cmp.Or(value, r.Err)))
	}
	if q := r.blamed(); q != nil {
		return w.failedRequest(f, r, q)
	}
	if r.timedOut() {
		return tooSlow.say("make it faster, or give it a longer timeout", "%s timed out", name)
	}
	if strings.HasPrefix(r.Err, fsm.RefusedMark) {
		return refused.say("", "Discord refused: %s", brief(r.Err))
	}
	return failed.say("", "%s failed: %s", name, brief(r.Err))
}

// timedOut reports whether a run took too long. Of the last attempt only the error says so.
func (r *run) timedOut() bool {
	return r.End == story.TimedOut || r.End == story.DeadLetter && strings.Contains(r.Err, "did not return in time")
}

// failedAnswer returns the run's last attempt to answer, if that failed.
func (r *run) failedAnswer() *story.Request {
	for i := range slices.Backward(r.Requests) {
		if q := &r.Requests[i]; q.Answer || q.Deferral {
			if succeeded(q) || underWay(q) {
				return nil
			}
			return q
		}
	}
	return nil
}

// ignoredRefusal returns the last request that lacked a permission though its run succeeded; nil if there is none.
func (f *facts) ignoredRefusal() (*run, *story.Request) {
	for _, r := range slices.Backward(f.runs) {
		if r.End != story.Late && !slices.Contains(f.lastRuns(), r) {
			continue
		}
		for i := range slices.Backward(r.Requests) {
			q := &r.Requests[i]
			if (q.Code == codeMissingPermissions || q.Code == codeMissingAccess) && !r.madeGood(i) {
				return r, q
			}
		}
	}
	return nil, nil
}

// blamed returns the request that made a run fail. A handler may expect an error, as in a look-up, and fail otherwise.
func (r *run) blamed() *story.Request {
	for i := range slices.Backward(r.Requests) {
		q := &r.Requests[i]
		quoted := q.Code != 0 && strings.Contains(r.Err, strconv.Itoa(q.Code))
		unserved := q.Status == 0 || q.Status == http.StatusTooManyRequests || q.Status/100 == 5
		cutShort := r.timedOut() && q.Took < r.Took/2 // the time was spent elsewhere
		if quoted || unserved && !cutShort && !r.madeGood(i) {
			return q
		}
	}
	if r.timedOut() {
		return nil
	}
	return r.failedAnswer()
}

// madeGood reports whether a later request of the run to the same route has succeeded.
func (r *run) madeGood(i int) bool {
	return slices.ContainsFunc(r.Requests[i+1:], func(later story.Request) bool {
		return succeeded(&later) && later.Method == r.Requests[i].Method && later.Route == r.Requests[i].Route
	})
}

const (
	hintLimit = "send fewer requests of that kind"
	hintView  = "give the bot View Channel there"
)

func (w *world) failedRequest(f *facts, r *run, q *story.Request) admin.Verdict {
	route, channel := q.Method+" "+q.Route, w.names.channel(cmp.Or(q.Channel, f.Channel))
	switch {
	case q.Code == codeUnknownInteraction:
		return w.expired(f, r, q)
	case q.Code == codeInvalidToken && q.Began.Sub(f.At) >= interactions.TokenWindow:
		return tooSlow.say("send a message to the channel instead",
			"the answer came after %s, and Discord takes none after 15 minutes", lasting(q.Began.Sub(f.At)))
	case q.Code == codeUnknownChannel:
		return channelDeleted.say("", "Discord refused: %s was deleted", channel)
	case q.Code == codeMissingAccess && q.Channel != 0:
		return missingPermission.say(hintView, "Discord refused: the bot can't see %s", channel)
	case q.Code == codeMissingPermissions || q.Code == codeMissingAccess:
		return w.lackedPermission(q, channel)
	case q.Code == codeSlowMode:
		return rateLimited.say("give the bot Bypass Slowmode there", "Discord refused: %s is in slow mode", channel)
	case q.Status == http.StatusTooManyRequests || q.Status == 0 && heldByLimit(q):
		return rateLimited.say(hintLimit, "a rate limit held back %s; it was given up after %s", route, lasting(q.Took))
	case q.Status == 0:
		return failed.say("", "%s got no response: %s", route, brief(cmp.Or(q.Err, r.Err)))
	case q.Status >= http.StatusInternalServerError:
		return discordFailed.say("", "Discord failed at %s, with status %d", route, q.Status)
	case refusals[q.Code] != "":
		return refused.say("", "Discord refused: %s", refusals[q.Code])
	}
	return refused.say("", "Discord refused %s, with status %d and code %d", route, q.Status, q.Code)
}

// heldByLimit reports whether a request was never sent because of a rate limit. A wait that is known to be too long
// fails at once.
func heldByLimit(q *story.Request) bool {
	return q.Waited >= max(noticeableWait, q.Took/2) || strings.Contains(q.Err, "rate limit")
}

func (w *world) lackedPermission(q *story.Request, channel string) admin.Verdict {
	needs := permissionFor[q.Method+" "+q.Route]
	switch {
	case needs != "" && q.Channel == 0:
		return missingPermission.say("give the bot's role that permission, and a place above the roles that it acts on",
			"Discord refused %s %s, which needs %s", q.Method, q.Route, needs)
	case needs != "":
		return missingPermission.say("give the bot that permission there",
			"Discord refused %s %s in %s, which needs %s", q.Method, q.Route, channel, needs)
	case q.Channel == 0:
		return missingPermission.say("give the bot's role that permission, and a place above the roles that it acts on",
			"Discord refused: the bot lacks the permission for %s %s", q.Method, q.Route)
	case q.Method != http.MethodPost || !strings.HasSuffix(q.Route, "/messages"):
		return missingPermission.say("give the bot that permission there",
			"Discord refused: the bot lacks the permission for %s %s in %s", q.Method, q.Route, channel)
	case w.writable[q.Channel]:
		return missingPermission.say("it may write there now; embeds, files and replies need permissions of their own",
			"Discord refused: the bot lacked a permission for its message in %s", channel)
	}
	return missingPermission.say("give the bot Send Messages there",
		"Discord refused: the bot may not write in %s", channel)
}

// expired says where the time went that Discord allows for the first answer to an interaction.
func (w *world) expired(f *facts, r *run, q *story.Request) admin.Verdict {
	if v, ok := w.expiredInOutage(f, q.Began.Add(q.Took)); ok {
		return v
	}
	const rule = "Discord takes the first answer for only 3 s"
	late, queued, worked := f.At.Sub(f.sent()), r.Began.Sub(f.At), q.Began.Add(q.Took).Sub(r.Began)
	switch max(late, queued, worked) {
	case worked:
		return tooSlow.say("defer the answer before slow work",
			"%s took %s to answer, and %s", f.runner(r.Handler), lasting(worked), rule)
	case queued:
		return tooOld.say("`botnode status` shows whether the handlers keep up",
			"the interaction waited %s for its handler, and %s", lasting(queued), rule)
	}
	return tooOld.say("", "the interaction reached the bot %s after it was sent, and %s", lasting(late), rule)
}

// expiredInOutage explains an event that became too old while the cluster was down. It was too old at noticed.
func (w *world) expiredInOutage(f *facts, noticed time.Time) (admin.Verdict, bool) {
	down, was := w.downBetween(f.sent(), f.sent().Add(min(interactions.AnswerWindow, noticed.Sub(f.sent()))))
	return outage.say(hintOutage, "the cluster was down for %s, and then it was too late to answer", lasting(down)), was
}
