package why

import (
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

// caughtError explains the first error that a worker's listener has caught.
func (env *environment) caughtError(f *facts) (api.Verdict, bool) {
	for _, r := range f.runs {
		if len(r.Caught) == 0 || r.End == story.Stopped { // after a stopped run, the next one decides
			continue
		}
		text := r.Caught[0].Text
		if asker, q := f.quotedRequest(text); q != nil {
			return env.failedRequest(f, asker, q), true
		}
		if asker, q := f.ignoredRefusal(); q != nil && q.RefusedByNode() { // most such refusals have no code to quote
			return env.failedRequest(f, asker, q), true
		}
		return caught.say("`botnode errors` lists the error, and `botnode errors ID` shows its stack",
			"%s caught an error: %s", f.handlerName(r.Handler), brief(text)), true
	}
	return api.Verdict{}, false
}

// quotedRequest returns the last refused request whose code an error quotes, with its run; nil if there is none.
func (f *facts) quotedRequest(text string) (*run, *story.Request) {
	for _, r := range slices.Backward(f.runs) {
		for i := range slices.Backward(r.Requests) {
			if q := &r.Requests[i]; q.Code != 0 && strings.Contains(text, strconv.Itoa(q.Code)) {
				return r, q
			}
		}
	}
	return nil, nil
}

// withCaughtSteps adds a step for each error that a listener has caught to the steps of a run's requests, in the order
// of their times.
func (r *run) withCaughtSteps(steps []api.Step) []api.Step {
	for _, c := range r.Caught {
		step := api.Step{
			Kind: "caught", AtMS: c.At.UnixMilli(), Failed: true, Node: r.node, Handler: r.Handler,
			Attempt: r.Attempt, Error: c.Text, Message: "caught " + brief(c.Text),
		}
		next := slices.IndexFunc(steps, func(s api.Step) bool { return s.AtMS > step.AtMS })
		if next < 0 {
			next = len(steps)
		}
		steps = slices.Insert(steps, next, step)
	}
	return steps
}
