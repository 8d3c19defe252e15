package why

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/plural"
	"github.com/botnode/botnode/internal/story"
)

// tell writes an event's story.
func (w *world) tell(f *facts) admin.Story {
	s := admin.Story{
		Ref: idText(f.Message), Pos: f.Pos, Type: f.Type, AtMS: f.At.UnixMilli(), Shard: f.Shard,
		Guild: idText(f.Guild), Channel: idText(f.Channel), User: idText(f.User), Message: idText(f.Message),
		Name: f.Name, Text: f.Text, Steps: w.steps(f), Verdict: w.verdict(f),
	}
	if f.Pos != 0 {
		s.Ref = strconv.FormatUint(f.Pos, 10)
	}
	for _, t := range f.timers() {
		if t.fired != nil {
			s.Followed = append(s.Followed, w.tell(t.fired))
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

// steps keeps the steps of a run together, though runs may overlap.
func (w *world) steps(f *facts) []admin.Step {
	steps := []admin.Step{f.arrivalStep()}
	for _, s := range f.Skipped {
		message := cmp.Or(skipWords[s.Reason], string(s.Reason))
		if s.Handler != "" {
			message = fmt.Sprintf("%s didn't get it: %s", who(s.Handler), message)
		}
		steps = append(steps, admin.Step{
			Kind: "skipped", AtMS: f.At.UnixMilli(), Handler: s.Handler, Outcome: string(s.Reason), Message: message,
		})
	}
	for _, r := range f.runs {
		if r.End == story.Done && f.skips(r.Handler) && len(r.Requests) == 0 ||
			r.End == story.Queued && !slices.Contains(f.lastRuns(), r) {
			continue
		}
		steps = append(steps, f.runStep(r))
		for i := range r.Requests {
			steps = append(steps, r.requestStep(&r.Requests[i]))
		}
		steps = append(steps, w.commitSteps(r)...)
	}
	last := slices.MaxFunc(steps, func(a, b admin.Step) int { return cmp.Compare(a.AtMS, b.AtMS) }).AtMS
	if d := f.dead; d != nil {
		steps = append(steps, admin.Step{
			Kind: "dead_letter", AtMS: last, Failed: true, Attempt: int(d.Entry.Attempts), Error: d.Err,
			Message: fmt.Sprintf("is dead letter %d, of %s", f.Pos, list(d.Entry.Handlers, who)),
		})
	}
	if len(f.pending) > 0 {
		steps = append(steps, admin.Step{
			Kind: "pending", AtMS: w.now.UnixMilli(), Message: "still waits for " + list(f.pending, who),
		})
	}
	return steps
}

var skipWords = map[story.Reason]string{
	story.NoHandler:  "no handler listens to this type",
	story.Filtered:   "a filter rejected it",
	story.NoCommand:  "the program has no such command or component",
	story.TooOld:     "it was too old",
	story.WorkerDown: "it was too old when the worker was back",
}

func (f *facts) arrivalStep() admin.Step {
	message := fmt.Sprintf("came on shard %d", f.Shard)
	if f.Session == "" {
		message = fmt.Sprintf("fired on shard %d", f.Shard)
	}
	if f.reader != "" {
		message += " at " + f.reader
	}
	if late := f.At.Sub(f.sent()); late >= time.Second {
		message += fmt.Sprintf(", %s after it was sent", lasting(late))
	}
	if f.NoContent {
		message += ", without its text"
	}
	if len(f.Wanted) > 0 {
		message += ", for " + list(f.Wanted, who)
	}
	return admin.Step{Kind: "arrived", AtMS: f.At.UnixMilli(), Node: f.reader, Version: f.version, Message: message}
}

var endWords = map[story.End]string{
	story.Done:       "succeeded",
	story.Rejected:   "turned the user down",
	story.TimedOut:   "timed out",
	story.Conflict:   "lost a conflict in the store",
	story.Postponed:  "was postponed at a rate limit",
	story.Stopped:    "was stopped",
	story.DeadLetter: "failed for the last time",
}

// attempt numbers a run if its handler has had several attempts. A retry of a dead letter counts from 1 again.
func (f *facts) attempt(r *run) string {
	several, retried := false, false
	for _, o := range f.runs {
		if o.Handler == r.Handler {
			several = several || o.Attempt > 1
			retried = retried || o.End == story.DeadLetter && o.Began.Before(r.Began)
		}
	}
	switch {
	case r.Attempt == 0:
		return ""
	case retried:
		return fmt.Sprintf(", attempt %d after `dead-letter retry`,", r.Attempt)
	case several:
		return fmt.Sprintf(", attempt %d,", r.Attempt)
	}
	return ""
}

func (f *facts) runStep(r *run) admin.Step {
	s := admin.Step{
		Kind: "run", AtMS: r.Began.UnixMilli(), Failed: r.hasFailed(), Node: r.node, Version: r.version,
		Handler: r.Handler, Attempt: r.Attempt, Outcome: string(r.End), WaitedMS: milliseconds(r.Began.Sub(f.At)),
		TookMS: milliseconds(r.Took), Error: r.Err, ErrorID: r.ErrorID,
	}
	s.Message = fmt.Sprintf("%s on %s", who(r.Handler), r.node)
	if r.version != "" {
		s.Message += fmt.Sprintf(" (node version %s)", r.version)
	}
	s.Message += f.attempt(r)
	switch r.End {
	case story.Running, story.Queued:
		s.Message += " " + waitWords[r.WaitsFor]
	case story.Late:
		s.Message += " made a request after its run"
	default:
		s.Message += fmt.Sprintf(" %s after %s", cmp.Or(endWords[r.End], string(r.End)), lasting(r.Took))
	}
	if r.Omitted > 0 {
		s.Message += fmt.Sprintf(", with %d requests more than are listed", r.Omitted)
	}
	if r.Err != "" {
		s.Message += ": " + brief(r.Err)
	}
	if r.ErrorID != "" {
		s.Message += fmt.Sprintf(" (error id %s)", r.ErrorID)
	}
	return s
}

// leastWait is more than a request takes to pass limits that aren't reached.
const leastWait = 20 * time.Millisecond

func (r *run) requestStep(q *story.Request) admin.Step {
	s := admin.Step{
		Kind: "request", AtMS: q.Began.UnixMilli(), Failed: !succeeded(q) && !underWay(q), Node: r.node,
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
	s.Message = fmt.Sprintf("%s: %s after %s", s.Route, result, lasting(q.Took))
	if q.Waited >= leastWait {
		s.Message += fmt.Sprintf(", %s of it for a rate limit", lasting(q.Waited))
	}
	if q.Deferral {
		s.Message += " (a deferral)"
	}
	if q.Remembered {
		s.Message += " (not sent: the node remembered this response)"
	}
	if q.Err != "" {
		s.Message += ": " + brief(q.Err)
	}
	return s
}

func (w *world) commitSteps(r *run) (steps []admin.Step) {
	note := func(kind, message string) {
		steps = append(steps, admin.Step{
			Kind: kind, AtMS: r.Began.Add(r.Took).UnixMilli(), Node: r.node, Handler: r.Handler, Message: message,
		})
	}
	if r.Writes > 0 {
		note("committed", "committed "+plural.Of(r.Writes, "write"))
	}
	for _, t := range r.followed {
		message := fmt.Sprintf("set timer %s for %s later", t.Name, lasting(t.Due.Sub(r.Began)))
		if t.announces() {
			message = "committed an announcement"
		}
		if t.waits {
			message += "; it is " + w.due(t.Due)
		}
		note("timer", message)
	}
	return steps
}
