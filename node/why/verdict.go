package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
)

// verdict says how an event's story ends. The first rule that applies decides.
func (env *environment) verdict(f *facts) api.Verdict {
	rules := []func(*facts) (api.Verdict, bool){
		env.interruption, env.failure, env.rejection, env.answer, env.notification,
		env.cameDuringStop, env.unfinished, env.skip,
	}
	for _, rule := range rules {
		if v, ok := rule(f); ok {
			v.AtMS = f.At.UnixMilli()
			return v
		}
	}
	v := env.unanswered(f)
	v.AtMS = f.At.UnixMilli()
	return v
}

// reply is the first request that showed the user something.
type reply struct {
	at     time.Time
	waited time.Duration
}

// firstReply finds the first reply in the event's runs, and in the timers and announcements that followed from them.
// The notice of a failure, of a restart or of an unknown command doesn't count as a reply.
func (f *facts) firstReply() (first reply, ok bool) {
	consider := func(r reply) {
		if !ok || r.at.Before(first.at) {
			first = r
			ok = true
		}
	}
	for _, r := range f.runs {
		sentFailureNotice := r.hasFailed() && r.ErrorID != ""
		if sentFailureNotice || r.End.IsNotice() || slices.Contains(f.skippedFor(story.NoCommand), r.Handler) {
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

// answer gives the verdict on an event that the bot has replied to.
func (env *environment) answer(f *facts) (api.Verdict, bool) {
	r, ok := f.firstReply()
	if !ok {
		return api.Verdict{}, false
	}
	if down, was := env.downBetween(f.sent(), r.at); was {
		return answered.say("", "answered after %s, because the cluster was down for %s",
			formatDuration(r.at.Sub(f.sent())), formatDuration(down)), true
	}
	v := answered.say("", "answered after %s", formatDuration(r.at.Sub(f.At)))
	if r.waited >= noticeableWait {
		v.Message += fmt.Sprintf(", including %s waiting for a rate limit", formatDuration(r.waited))
	}
	if slices.ContainsFunc(f.runs, func(r *run) bool { return r.End == story.Deferred }) {
		v.Message += "; botnode deferred it, since the bot was slow or restarting"
	}
	return v, true
}

// rejection gives the verdict on an event at which a check, a cooldown or the handler has told the user no.
func (env *environment) rejection(f *facts) (api.Verdict, bool) {
	for _, r := range f.lastRuns() {
		if r.End != story.Rejected {
			continue
		}
		v := rejected.say("", "%s rejected the user's request", f.handlerName(r.Handler))
		if r.Err != "" {
			v.Message += ": " + brief(r.Err)
		}
		return v, true
	}
	return api.Verdict{}, false
}

// handlerName names a handler in a sentence. For an interaction it names the command, since one handler serves all
// commands.
func (f *facts) handlerName(handler string) string {
	if f.isInteraction() && f.Name != "" && !isConsumer(handler) {
		return "the handler of " + f.subject()
	}
	return who(handler)
}

// subject names what an interaction asks for.
func (f *facts) subject() string {
	if f.Kind == origin.Command {
		return origin.TypedCommand(f.Name)
	}
	return strings.TrimSpace(fmt.Sprintf("%s %q", f.Kind, f.Name))
}

// cameDuringStop gives the verdict on an event that the worker never runs, because the bot was stopped when it came.
func (env *environment) cameDuringStop(f *facts) (api.Verdict, bool) {
	stop := &env.lastStop
	hint := ""
	if stop.InForce {
		hint = "`botnode resume` starts the bot"
	}
	if len(f.skippedFor(story.BotStopped)) > 0 {
		return stopped.say(hint, "the bot was stopped, so the user got the notice, and %s doesn't run",
			f.subject()), true
	}
	hasOtherHandler := slices.ContainsFunc(f.Wanted, func(handler string) bool { return handler != workerHandler })
	if len(f.runs) > 0 || hasOtherHandler || f.Pos <= stop.From {
		return api.Verdict{}, false
	}
	cameBeforeResume := stop.InForce || f.At.UnixMilli() < stop.ResumedAt
	if f.isInteraction() && cameBeforeResume { // autocomplete gets no notice, and a notice may fail
		return stopped.say(hint, "the bot was stopped, so %s doesn't run", f.subject()), true
	}
	willBeDropped := stop.InForce && stop.DropsEvents
	if f.Pos <= stop.DroppedTo || willBeDropped {
		return stopped.say(hint, "the bot was stopped with --drop-events, so it doesn't get the event"), true
	}
	return api.Verdict{}, false
}

// unfinished says what an event is waiting for.
func (env *environment) unfinished(f *facts) (api.Verdict, bool) {
	if len(f.pending) == 0 {
		return api.Verdict{}, false
	}
	if v, down := env.noLeader(); down {
		return certain(v), true
	}
	if v, down := env.noWorker(); down && slices.Contains(f.pending, workerHandler) {
		v.Message = fmt.Sprintf("the event has waited for %s: %s", env.age(f.At), v.Message)
		return certain(v), true
	}
	for _, r := range f.lastRuns() {
		stillToDo := !r.hasEnded() || r.End == story.Postponed
		if stillToDo && slices.Contains(f.pending, r.Handler) {
			return env.blockedOn(f, r), true
		}
	}
	if v, is := env.botsHeld(); is {
		return certain(v), true
	}
	return waiting.say("`botnode status` shows what is delaying the handlers",
		"%s hasn't finished the event after %s; earlier events may be ahead in the queue",
		list(f.pending, f.handlerName), env.age(f.At)), true
}

// blockedOn says what a run that hasn't ended was last seen to wait for.
func (env *environment) blockedOn(f *facts, r *run) api.Verdict {
	name := f.handlerName(r.Handler)
	age := env.age(f.At)
	switch {
	case r.WaitsFor == story.ForLimit || r.End == story.Postponed:
		return rateLimited.say(hintLimit, "no answer after %s: %s is waiting for a rate limit", age, name)
	case r.WaitsFor == story.ForLane && r.Behind != 0:
		return waiting.say(fmt.Sprintf("`botnode why %d` explains that event", r.Behind),
			"no answer after %s: %s is waiting for the earlier event %d", age, name, r.Behind)
	case r.End == story.Queued:
		return waiting.say("", "no answer after %s: %s %s", age, name, waitWords[r.WaitsFor])
	case r.WaitsFor != "":
		return running.say("", "no answer after %s: %s %s", age, name, waitWords[r.WaitsFor])
	}
	return running.say("", "no answer after %s: %s is still running on %s", age, name, r.node)
}

var waitWords = map[story.Wait]string{
	"":                "is still running",
	story.ForLimit:    "is waiting for a rate limit",
	story.ForResponse: "is waiting for Discord's response",
	story.ForCommit:   "is waiting for the cluster to commit a write",
	story.ForLane:     "is waiting for an earlier event",
	story.ForPlace:    "is waiting, because it has reached its limit of concurrent runs",
}

// certain turns a possible cause into a proven one.
func certain(v api.Verdict) api.Verdict {
	v.Possible = false
	return v
}

const hintReplay = "`botnode config set worker_replay=all` replays every event at later restarts, " +
	"which suits a bridge or a log, but not a spam filter or text commands"

const hintCommand = "register a handler for the command or component, or remove it from Discord"

// skip explains an event that was kept from the handler that should have answered it.
func (env *environment) skip(f *facts) (api.Verdict, bool) {
	handlers := f.skippedFor(story.TooOld)
	noWorker := len(f.skippedFor(story.WorkerDown)) > 0
	if len(handlers) > 0 || noWorker {
		if v, ok := env.expiredInOutage(f, env.now); ok {
			return v, true
		}
		if noWorker {
			return workerDown.say("", "the worker was down or restarting, and came back too late to answer"), true
		}
		return tooOld.say("`botnode status` shows whether the handlers keep up",
			"the event expired while it was queued, so %s didn't run", list(handlers, f.handlerNameOrAny)), true
	}
	if i := slices.IndexFunc(f.Skipped, func(s story.Skip) bool { return s.Reason.IsSuperseded() }); i >= 0 {
		return superseded.say(hintReplay,
			"the event came while the bot was away, and no listener was called, because %s",
			skipWords[f.Skipped[i].Reason]), true
	}
	if len(f.skippedFor(story.NoCommand)) > 0 {
		return noCommand.say(hintCommand, "the program has no handler for %s", f.subject()), true
	}
	if slices.ContainsFunc(env.gaps, func(g fsm.GapRecord) bool { return dropped(g, f) }) {
		return workerDown.say(
			"keep a worker running, or enlarge its event queue with the settings catch_up_time and catch_up_bytes",
			"the event was dropped after waiting too long for a worker"), true
	}
	return api.Verdict{}, false
}

func (f *facts) handlerNameOrAny(handler string) string {
	if handler == "" {
		return "its handler"
	}
	return f.handlerName(handler)
}

// dropped reports whether a consumer lost the event in a gap.
func dropped(g fsm.GapRecord, f *facts) bool {
	pos := int64(f.Pos) //nolint:gosec // the journal is far smaller
	return g.Kind == fsm.GapConsumer && g.From < pos && pos <= g.To && len(f.runs) == 0
}

// unanswered explains an event at which nothing went wrong, and that got no answer.
func (env *environment) unanswered(f *facts) api.Verdict {
	last := slices.DeleteFunc(f.lastRuns(), func(r *run) bool { return f.skips(r.Handler) })
	filters := f.skippedFor(story.Filtered)
	ran := list(last, func(r *run) string { return f.handlerName(r.Handler) })
	next := slices.IndexFunc(f.timers(), (*timer).isUnfinished)
	refusedRun, refusal := f.ignoredRefusal()
	hasListener := len(f.Wanted) > 0 || len(filters) > 0
	switch {
	case next >= 0:
		t := f.timers()[next]
		return scheduled.say("", "no answer yet: timer %s is %s", t.Name, env.due(t.Due))
	case len(filters) == 0 && env.workerLacksIntent(f):
		return missingIntent.suspect(hintProgramIntent,
			"the worker doesn't ask for the intent that brings this %s", f.Type)
	case !f.recorded() && env.now.Sub(f.At) < nodeClockSkew:
		return unknown.say("repeat the search in a moment",
			"the event is finished, but its records haven't been written yet")
	case !f.recorded():
		return unknown.say("", "the event is finished, but no reachable node has a record of the outcome")
	case refusal != nil:
		return env.failedRequest(f, refusedRun, refusal)
	case f.textless != "":
		return missingIntent.suspect(hintProgramIntent,
			"no answer: %s got the message without its text, since it doesn't ask for the intent MESSAGE_CONTENT",
			who(f.textless))
	case f.NoContent && hasListener:
		return missingIntent.suspect(env.hintIntent(discord.IntentMessageContent),
			"no answer: the message came without its text, since the bot lacks the intent MESSAGE_CONTENT")
	case slices.ContainsFunc(f.Wanted, isClient):
		return unknown.say("", "the event is handled by proxy clients, and botnode doesn't record their answers")
	case len(last) > 0 && f.isInteraction():
		return f.unansweredInteraction(ran)
	case f.wasOnlyRead():
		return handled.say("", "%s got the event, and no request is known to be an answer to it", ran)
	case len(last) > 0 && len(filters) > 0:
		return handled.say("", "%s ran and sent no answer; the filter of %s rejected the event",
			ran, list(filters, who))
	case len(last) > 0:
		return handled.say("", "%s ran and sent no answer", ran)
	case len(filters) > 0:
		return filtered.say("", "the filter of %s rejected the event", list(filters, f.handlerNameOrAny))
	case f.isInteraction():
		if v, down := env.noWorker(); down { // a worker that has never run hasn't asked for any event
			return v
		}
		if env.bot.Worker != nil {
			return workerDown.say("", "the event wasn't kept for the bot: it came before the bot's first login, "+
				"or during a stop that dropped events")
		}
		return noCommand.say(hintCommand, "the program has no interaction handler")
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

// announcementPrefix begins the names of the timers that send announcements: messages that a handler has queued, to be
// sent after its commit.
const announcementPrefix = "botnode.an"

func (t *timer) announces() bool { return strings.HasPrefix(t.Name, announcementPrefix) }

// isUnfinished reports whether a timer has yet to fire, or has fired and its function hasn't finished.
func (t *timer) isUnfinished() bool {
	if t.waits {
		return true
	}
	return t.fired != nil && len(t.fired.pending) > 0
}

// lostAnnouncement reports whether a timer is an announcement of which the records don't tell the outcome.
func (t *timer) lostAnnouncement() bool {
	if !t.announces() {
		return false
	}
	return t.fired == nil || !t.fired.recorded()
}

const hintNoAddon = "without an add-on, botnode doesn't see the bot's exceptions: " +
	"`botnode logs` has what the bot printed, and `botnode errors` its refused requests"

// wasOnlyRead reports whether a worker without an add-on has got the event. Nothing tells what its listeners have done.
func (f *facts) wasOnlyRead() bool {
	return slices.ContainsFunc(f.lastRuns(), func(r *run) bool { return r.NoAddon })
}

// unansweredInteraction explains an interaction whose handlers, which ran names, have returned without an answer.
func (f *facts) unansweredInteraction(ran string) api.Verdict {
	if i := slices.IndexFunc(f.runs, (*run).isRefusalMeanwhile); i >= 0 {
		return nodeRefused.suspect(hintNoAddon, "%s got no answer, and while it waited, %s", f.subject(), f.runs[i].Err)
	}
	for _, r := range f.runs {
		for i := range r.Requests {
			if q := &r.Requests[i]; q.Deferral && succeeded(q) && r.End != story.Deferred {
				hint := "make the handler send its answer after deferring"
				if r.NoAddon {
					hint = hintNoAddon
				}
				return noAnswer.say(hint, "%s deferred its answer, but never sent it", ran)
			}
		}
	}
	byWorker := slices.ContainsFunc(f.runs, func(r *run) bool { return r.Handler == workerHandler })
	awaitedByCollector := f.Kind == origin.Component || f.Kind == origin.Modal
	if byWorker && awaitedByCollector {
		return noAnswer.suspect("have the user run the command again; "+
			"`botnode worker status` shows crashes and restarts",
			"no listener answered %s: its collector or view may have timed out, or ended at a deploy or a crash",
			f.subject())
	}
	if f.wasOnlyRead() {
		return noAnswer.say(hintNoAddon, "%s read %s, and has sent no answer", ran, f.subject())
	}
	return noAnswer.say("send an answer on every code path of the handler", "%s returned without an answer", ran)
}
