package why

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// story writes an event's story.
func (env *environment) story(f *facts) api.Story {
	s := api.Story{
		Ref: idText(f.Message), Pos: f.Pos, Type: f.Type, AtMS: f.At.UnixMilli(), Shard: f.Shard,
		Guild: idText(f.Guild), Channel: idText(f.Channel), User: idText(f.User), Message: idText(f.Message),
		Name: f.Name, Text: f.Text, Steps: env.steps(f), Verdict: env.verdict(f),
	}
	if f.Pos != 0 {
		s.Ref = strconv.FormatUint(f.Pos, 10)
	}
	for _, t := range f.timers() {
		if t.fired != nil {
			s.Followed = append(s.Followed, env.story(t.fired))
		}
	}
	return s
}

func idText(id discord.Snowflake) string {
	if id == 0 {
		return ""
	}
	return id.String()
}

// steps lists what happened to an event, for its story. The steps of one run stay together, even if runs have
// overlapped.
func (env *environment) steps(f *facts) []api.Step {
	steps := []api.Step{f.arrivalStep()}
	for _, s := range f.Skipped {
		message := cmp.Or(skipWords[s.Reason], string(s.Reason))
		if s.Handler != "" {
			message = fmt.Sprintf("%s didn't get the event: %s", who(s.Handler), message)
		}
		steps = append(steps, api.Step{
			Kind: "skipped", AtMS: f.At.UnixMilli(), Handler: s.Handler, Outcome: string(s.Reason), Message: message,
		})
	}
	for _, r := range f.runs {
		if !f.worthTelling(r) {
			continue
		}
		steps = append(steps, f.runStep(r))
		var requests []api.Step
		for i := range r.Requests {
			requests = append(requests, r.requestStep(&r.Requests[i]))
		}
		steps = append(steps, r.withCaughtSteps(requests)...)
		steps = append(steps, env.commitSteps(r)...)
	}
	if d := f.dead; d != nil {
		var ended int64
		for _, s := range steps {
			ended = max(ended, s.AtMS+int64(s.TookMS))
		}
		steps = append(steps, api.Step{
			Kind: "dead_letter", AtMS: ended, Failed: true, Attempt: int(d.Entry.Attempts), Error: d.Reason(),
			Message: fmt.Sprintf("became dead letter %d of %s", f.Pos, list(d.Entry.Handlers, who)),
		})
	}
	gotNotice := len(f.skippedFor(story.BotStopped)) > 0 // the worker has yet to pass the event, but won't run it
	if len(f.pending) > 0 && !gotNotice {
		steps = append(steps, api.Step{
			Kind: "pending", AtMS: env.now.UnixMilli(), Message: "still waiting for " + list(f.pending, who),
		})
	}
	return steps
}

// worthTelling reports whether a run gets steps in the story. A run that only found the event to be skipped doesn't,
// and neither does the record of a wait that a later run has ended.
func (f *facts) worthTelling(r *run) bool {
	switch r.End {
	case story.Done:
		return !f.skips(r.Handler) || len(r.Requests) > 0
	case story.Queued:
		return slices.Contains(f.lastRuns(), r)
	}
	return true
}

var skipWords = map[story.Reason]string{
	story.NoHandler:  "no handler listens to this event type",
	story.Filtered:   "a filter rejected the event",
	story.NoCommand:  "the bot has no handler for this command or component",
	story.TooOld:     "the event was too old",
	story.WorkerDown: "the event had expired by the time the worker was back",
	story.BotStopped: "the bot was stopped, so the user got the notice",
	story.Away:       "only slash commands wait for a restart",
	story.Undone:     "a later event had undone it, as when a channel is deleted or a member leaves",
	story.Replaced:   "the same thing had changed again by the event's turn",
	story.NewerChat:  "its author had written newer chat, and the bot has a moderator's permissions there",
	story.ReplayOff:  "worker_replay is none",
}

func (f *facts) arrivalStep() api.Step {
	message := fmt.Sprintf("arrived on shard %d", f.Shard)
	if f.Session == "" {
		message = fmt.Sprintf("fired on shard %d", f.Shard)
	}
	if f.reader != "" {
		message += " at " + f.reader
	}
	if late := f.At.Sub(f.sent()); late >= time.Second {
		message += fmt.Sprintf(", %s after it was sent", formatDuration(late))
	}
	if f.NoContent {
		message += ", without its text"
	}
	if len(f.Wanted) > 0 {
		message += ", for " + list(f.Wanted, who)
	}
	return api.Step{Kind: "arrived", AtMS: f.At.UnixMilli(), Node: f.reader, Version: f.version, Message: message}
}

var endWords = map[story.End]string{
	story.Done:        "succeeded",
	story.Rejected:    "rejected the user's request",
	story.TimedOut:    "timed out",
	story.Conflict:    "hit a write conflict in the store",
	story.Postponed:   "was postponed by a rate limit",
	story.Stopped:     "was stopped",
	story.Interrupted: "was interrupted",
	story.DeadLetter:  "failed its final attempt",
}

// endWords says how a run has ended.
func (r *run) endWords() string {
	if r.End == story.Done && r.NoAddon {
		return "had read the event"
	}
	if r.End == story.Done && len(r.Caught) > 0 {
		return "caught " + plural.Of(len(r.Caught), "error") + ", and finished"
	}
	return cmp.Or(endWords[r.End], string(r.End))
}

// lateWords says what a worker has done after the end of its run.
func (r *run) lateWords() string {
	switch {
	case r.isRefusalMeanwhile():
		return "made a request, perhaps for another event"
	case r.NoAddon:
		return "made a request"
	case len(r.Caught) > 0:
		return "caught an error after it had returned"
	}
	return "made a request after it had returned"
}

// attempt returns the words that number a run in a sentence, or "" if its handler has had only one attempt. A retry of
// a dead letter counts from 1 again.
func (f *facts) attempt(r *run) string {
	several := false
	retried := false
	for _, o := range f.runs {
		if o.Handler != r.Handler {
			continue
		}
		if o.Attempt > 1 {
			several = true
		}
		if o.End == story.DeadLetter && o.Began.Before(r.Began) {
			retried = true
		}
	}
	switch {
	case r.Attempt == 0:
		return ""
	case retried:
		return fmt.Sprintf(", attempt %d after a rollback or `dead-letter retry`,", r.Attempt)
	case several:
		return fmt.Sprintf(", attempt %d,", r.Attempt)
	}
	return ""
}

// repeatsFinishedRun reports whether a worker has run an event that it had finished before.
func (f *facts) repeatsFinishedRun(r *run) bool {
	if r.Handler != workerHandler || r.End != story.Done {
		return false
	}
	return slices.ContainsFunc(f.runs, func(earlier *run) bool {
		return earlier.Handler == workerHandler && earlier.End == story.Done && earlier.Began.Before(r.Began)
	})
}

func (f *facts) runStep(r *run) api.Step {
	s := api.Step{
		Kind: "run", AtMS: r.Began.UnixMilli(), Node: r.node, Version: r.version,
		Failed:  r.hasFailed() || r.End == story.Interrupted,
		Handler: r.Handler, Attempt: r.Attempt, Outcome: string(r.End), WaitedMS: milliseconds(r.Began.Sub(f.At)),
		TookMS: milliseconds(r.Took), Error: r.Err, ErrorID: r.ErrorID, Release: r.Release, Commit: r.Commit,
		Part: r.Part,
	}
	s.Message = fmt.Sprintf("%s on %s", who(r.Handler), r.node)
	if r.Part != "" {
		s.Message = "part " + r.Part + " of " + s.Message
	}
	if r.version != "" {
		s.Message += fmt.Sprintf(" (node version %s)", r.version)
	}
	if r.Release != 0 {
		s.Message += " with " + api.WorkerRelease{Number: r.Release, Commit: r.Commit}.String()
	}
	s.Message += f.attempt(r)
	switch r.End {
	case story.Running, story.Queued:
		s.Message += " " + waitWords[r.WaitsFor]
	case story.Late:
		s.Message += " " + r.lateWords()
	case story.Deferred:
		s.Message = "node " + r.node + " deferred the interaction, since the bot hadn't answered yet"
	case story.Notified:
		s.Message = "node " + r.node + " told the user that the bot had restarted"
	case story.DeadMenu:
		s.Message = "node " + r.node + " told the user that the menu had ended"
	default:
		s.Message += fmt.Sprintf(" %s after %s", r.endWords(), formatDuration(r.Took))
	}
	if f.repeatsFinishedRun(r) {
		s.Message += "; it ran again because the earlier process ended before its success was committed, " +
			"so it may have repeated its writes"
	}
	if r.Omitted > 0 {
		s.Message += fmt.Sprintf(", with %d more requests not listed", r.Omitted)
	}
	if r.Err != "" {
		s.Message += ": " + brief(r.Err)
	}
	if r.ErrorID != "" {
		s.Message += fmt.Sprintf(" (error id %s)", r.ErrorID)
	}
	return s
}

// minLimitWait is the shortest wait for a rate limit that a step mentions. A request takes less than that to pass
// limits that aren't reached.
const minLimitWait = 20 * time.Millisecond

func (r *run) requestStep(q *story.Request) api.Step {
	s := api.Step{
		Kind: "request", AtMS: q.Began.UnixMilli(), Failed: !succeeded(q) && !inFlight(q), Node: r.node,
		Handler: r.Handler, Attempt: r.Attempt, WaitedMS: milliseconds(q.Waited), TookMS: milliseconds(q.Took),
		Error: q.Err, Route: q.Method + " " + q.Route, Status: q.Status, Code: q.Code,
	}
	result := "no response"
	if q.Status != 0 {
		result = strconv.Itoa(q.Status)
	}
	if q.Code != 0 {
		result += fmt.Sprintf(" with code %d", q.Code)
	}
	s.Message = fmt.Sprintf("%s: %s after %s", s.Route, result, formatDuration(q.Took))
	if q.Waited >= minLimitWait {
		s.Message += fmt.Sprintf(", including %s waiting for a rate limit", formatDuration(q.Waited))
	}
	if q.Deferral {
		s.Message += " (deferred the answer)"
	}
	if q.Remembered {
		s.Message += " (no effect at Discord: botnode gave this response, from what it knew of an earlier request)"
	}
	if q.RefusedByNode() {
		s.Message += " (refused by botnode)"
	}
	if q.Err != "" {
		s.Message += ": " + brief(q.Err)
	}
	return s
}

// commitSteps returns the steps for the writes and timers that have committed with a run.
func (env *environment) commitSteps(r *run) (steps []api.Step) {
	note := func(kind, message string) {
		steps = append(steps, api.Step{
			Kind: kind, AtMS: r.Began.Add(r.Took).UnixMilli(), Node: r.node, Handler: r.Handler, Message: message,
		})
	}
	if r.Writes > 0 {
		note("committed", "committed "+plural.Of(r.Writes, "write"))
	}
	for _, t := range r.followed {
		message := fmt.Sprintf("set timer %s to fire in %s", t.Name, formatDuration(t.Due.Sub(r.Began)))
		if t.announces() {
			message = "queued a message to send after the commit"
		}
		if t.waits {
			message += "; it is " + env.due(t.Due)
		}
		note("timer", message)
	}
	return steps
}
