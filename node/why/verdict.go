package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/origin"
	"github.com/botnode/botnode/internal/story"
)

// verdict says how an event's story ends. The first rule that applies decides.
func (w *world) verdict(f *facts) admin.Verdict {
	rules := []func(*facts) (admin.Verdict, bool){w.failure, w.rejection, w.answer, w.unfinished, w.skip}
	for _, rule := range rules {
		if v, ok := rule(f); ok {
			v.AtMS = f.At.UnixMilli()
			return v
		}
	}
	v := w.silence(f)
	v.AtMS = f.At.UnixMilli()
	return v
}

// reply is the first request that showed the user something.
type reply struct {
	at     time.Time
	waited time.Duration
}

// firstReply finds it in the event's runs and in their announcements. The notice of a failure or of an unknown
// command is no reply.
func (f *facts) firstReply() (first reply, ok bool) {
	consider := func(r reply) {
		if !ok || r.at.Before(first.at) {
			first, ok = r, true
		}
	}
	for _, r := range f.runs {
		if r.hasFailed() && r.ErrorID != "" || slices.Contains(f.skippedFor(story.NoCommand), r.Handler) {
			continue
		}
		for i := range r.Requests {
			if q := &r.Requests[i]; q.Answer && succeeded(q) {
				consider(reply{q.Began.Add(q.Took), q.Waited})
			}
		}
		for _, t := range r.followed {
			if t.fired == nil || r.hasFailed() {
				continue
			}
			if later, found := t.fired.firstReply(); found {
				consider(later)
			}
		}
	}
	return first, ok
}

// noticeableWait is the wait for a rate limit from which a sentence names it.
const noticeableWait = 500 * time.Millisecond

func (w *world) answer(f *facts) (admin.Verdict, bool) {
	r, ok := f.firstReply()
	if !ok {
		return admin.Verdict{}, false
	}
	if down, was := w.downBetween(f.sent(), r.at); was {
		return answered.say("", "answered after %s, since the cluster was down for %s",
			lasting(r.at.Sub(f.sent())), lasting(down)), true
	}
	v := answered.say("", "answered after %s", lasting(r.at.Sub(f.At)))
	if r.waited >= noticeableWait {
		v.Message += fmt.Sprintf(", of which it waited %s for a rate limit", lasting(r.waited))
	}
	return v, true
}

func (w *world) rejection(f *facts) (admin.Verdict, bool) {
	for _, r := range f.lastRuns() {
		if r.End != story.Rejected {
			continue
		}
		v := rejected.say("", "%s turned the user down", f.runner(r.Handler))
		if r.Err != "" {
			v.Message += ": " + brief(r.Err)
		}
		return v, true
	}
	return admin.Verdict{}, false
}

// runner names a handler in a sentence. For an interaction, the command says more than the handler of all of them.
func (f *facts) runner(handler string) string {
	if f.isInteraction() && f.Name != "" && !isConsumer(handler) {
		return "the handler of " + f.subject()
	}
	return who(handler)
}

// subject names what an interaction asks for.
func (f *facts) subject() string {
	if f.Kind == origin.Command {
		return "/" + strings.ReplaceAll(f.Name, "/", " ")
	}
	return strings.TrimSpace(fmt.Sprintf("%s %q", f.Kind, f.Name))
}

// unfinished says what an event waits for.
func (w *world) unfinished(f *facts) (admin.Verdict, bool) {
	if len(f.pending) == 0 {
		return admin.Verdict{}, false
	}
	if v, down := w.noLeader(); down {
		return certain(v), true
	}
	if v, down := w.noWorker(); down && slices.Contains(f.pending, workerHandler) {
		v.Message = fmt.Sprintf("the event has waited for %s: %s", w.age(f.At), v.Message)
		return certain(v), true
	}
	for _, r := range f.lastRuns() {
		if (!r.isOver() || r.End == story.Postponed) && slices.Contains(f.pending, r.Handler) {
			return w.holdup(f, r), true
		}
	}
	if v, is := w.botsHeld(); is {
		return certain(v), true
	}
	return waiting.say("`botnode status` shows what holds up the handlers",
		"%s hasn't finished the event after %s; it may wait behind earlier events",
		list(f.pending, f.runner), w.age(f.At)), true
}

// holdup says what a run that hasn't ended was last seen to wait for.
func (w *world) holdup(f *facts, r *run) admin.Verdict {
	name, age := f.runner(r.Handler), w.age(f.At)
	switch {
	case r.WaitsFor == story.ForLimit || r.End == story.Postponed:
		return rateLimited.say(hintLimit, "no answer after %s: %s waits for a rate limit", age, name)
	case r.WaitsFor == story.ForLane && r.Behind != 0:
		return waiting.say(fmt.Sprintf("`botnode why %d` tells of that event", r.Behind),
			"no answer after %s: %s waits for the earlier event %d", age, name, r.Behind)
	case r.End == story.Queued:
		return waiting.say("", "no answer after %s: %s %s", age, name, waitWords[r.WaitsFor])
	case r.WaitsFor != "":
		return running.say("", "no answer after %s: %s %s", age, name, waitWords[r.WaitsFor])
	}
	return running.say("", "no answer after %s: %s is still running on %s", age, name, r.node)
}

var waitWords = map[story.Wait]string{
	"":                "hasn't ended",
	story.ForLimit:    "waits for a rate limit",
	story.ForResponse: "waits for Discord's response",
	story.ForCommit:   "waits for a commit",
	story.ForLane:     "waits for an earlier event",
	story.ForPlace:    "waits for one of its other runs to end",
}

func certain(v admin.Verdict) admin.Verdict {
	v.Possible = false
	return v
}

const hintCommand = "register a handler for it, or remove it from Discord"

// skip explains an event that was kept from the handler that should have answered it.
func (w *world) skip(f *facts) (admin.Verdict, bool) {
	handlers, noWorker := f.skippedFor(story.TooOld), len(f.skippedFor(story.WorkerDown)) > 0
	if len(handlers) > 0 || noWorker {
		if v, ok := w.expiredInOutage(f, w.now); ok {
			return v, true
		}
		if noWorker {
			return workerDown.say("with --standby a second copy takes over at once",
				"the worker was down or restarting, and when it was back it was too late to answer"), true
		}
		return tooOld.say("`botnode status` shows whether the handlers keep up",
			"the event was too old when its turn came, so %s didn't run", list(handlers, f.runnerOrAny)), true
	}
	if len(f.skippedFor(story.NoCommand)) > 0 {
		return noCommand.say(hintCommand, "the program has no handler for %s", f.subject()), true
	}
	if slices.ContainsFunc(w.gaps, func(g fsm.GapRecord) bool { return dropped(g, f) }) {
		return workerDown.say("keep a worker running, or raise catch_up_ms and catch_up_bytes",
			"the event was dropped, having waited too long for a worker"), true
	}
	return admin.Verdict{}, false
}

func (f *facts) runnerOrAny(handler string) string {
	if handler == "" {
		return "its handler"
	}
	return f.runner(handler)
}

// dropped reports whether a consumer lost the event in a gap.
func dropped(g fsm.GapRecord, f *facts) bool {
	pos := int64(f.Pos) //nolint:gosec // the journal is far smaller
	return g.Kind == fsm.GapConsumer && g.From < pos && pos <= g.To && len(f.runs) == 0
}

// silence explains an event at which nothing went wrong, and that got no answer.
func (w *world) silence(f *facts) admin.Verdict {
	last := slices.DeleteFunc(f.lastRuns(), func(r *run) bool { return f.skips(r.Handler) })
	filters := f.skippedFor(story.Filtered)
	ran := list(last, func(r *run) string { return f.runner(r.Handler) })
	next := slices.IndexFunc(f.timers(), func(t *timer) bool {
		return t.waits || t.fired != nil && len(t.fired.pending) > 0
	})
	refusedRun, refusal := f.ignoredRefusal()
	switch {
	case next >= 0:
		t := f.timers()[next]
		return scheduled.say("", "no answer yet: timer %s is %s", t.Name, w.due(t.Due))
	case !f.recorded() && w.now.Sub(f.At) < nodeSkew:
		return unknown.say("ask again in a moment", "the event is finished, and its records are still to come")
	case !f.recorded():
		return unknown.say("", "the event is finished, but no node that answered has the record of how")
	case refusal != nil:
		return w.failedRequest(f, refusedRun, refusal)
	case f.NoContent && (len(f.Wanted) > 0 || len(filters) > 0):
		return missingIntent.suspect(w.hintIntent(discord.IntentMessageContent),
			"the message came without its text, since the bot lacks the intent MESSAGE_CONTENT, and got no answer")
	case slices.ContainsFunc(f.Wanted, isClient):
		return unknown.say("", "the event was left to the proxy's clients, whose answers aren't recorded")
	case len(last) > 0 && f.isInteraction():
		return f.unansweredInteraction(ran)
	case len(last) > 0 && len(filters) > 0:
		return handled.say("", "%s ran and sent no answer; the filter of %s rejected it", ran, list(filters, who))
	case len(last) > 0:
		return handled.say("", "%s ran and sent no answer", ran)
	case len(filters) > 0:
		return filtered.say("", "the filter of %s rejected the event", list(filters, f.runnerOrAny))
	case f.isInteraction():
		return noCommand.say(hintCommand, "the program has no handler of interactions")
	}
	return noHandler.say("", "no handler listens to %s", f.Type)
}

// recorded reports whether the records tell what each handler made of the event, and each announcement.
func (f *facts) recorded() bool {
	last := f.lastRuns()
	for _, handler := range f.Wanted {
		ran := slices.ContainsFunc(last, func(r *run) bool { return r.Handler == handler })
		if !ran && !f.skips(handler) && handler != fsm.ProxyClients {
			return false
		}
	}
	for _, r := range last {
		if r.End != story.Done || slices.ContainsFunc(r.followed, (*timer).lostAnnouncement) {
			return false
		}
	}
	return f.reader != "" || len(last) > 0
}

// announcementPrefix begins the names of the timers that send announcements.
const announcementPrefix = "botnode.an"

func (t *timer) announces() bool { return strings.HasPrefix(t.Name, announcementPrefix) }

func (t *timer) lostAnnouncement() bool {
	return t.announces() && (t.fired == nil || !t.fired.recorded())
}

func (f *facts) unansweredInteraction(ran string) admin.Verdict {
	for _, r := range f.runs {
		for i := range r.Requests {
			if q := &r.Requests[i]; q.Deferral && succeeded(q) {
				return noAnswer.say("send the answer after the deferral", "%s deferred its answer, and sent none", ran)
			}
		}
	}
	return noAnswer.say("answer on each path of the handler", "%s returned without an answer", ran)
}
