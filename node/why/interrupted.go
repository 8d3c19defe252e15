package why

import (
	"slices"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/story"
)

func (f *facts) userWasNotified() bool {
	return slices.ContainsFunc(f.runs, func(r *run) bool { return r.End == story.Notified })
}

// interruption gives the verdict on an event that the end of the worker's process has cut short.
func (env *environment) interruption(f *facts) (api.Verdict, bool) {
	i := slices.IndexFunc(f.runs, func(r *run) bool { return r.End == story.Interrupted })
	// The cluster counts a lost node's last events as interrupted. That node may be back, and know better.
	hasFinished := slices.ContainsFunc(f.runs, func(r *run) bool {
		return r.Handler == workerHandler && r.End == story.Done
	})
	if i < 0 || hasFinished {
		return api.Verdict{}, false
	}
	v := interrupted.say("check in the bot's data how far it got; `botnode errors` lists the crash or the restart",
		"the event was interrupted, and doesn't run again: %s", brief(f.runs[i].Err))
	if _, replied := f.firstReply(); replied {
		v.Message = "the bot had answered, but " + v.Message
	}
	if f.userWasNotified() {
		v.Message += "; the user got the notice"
	}
	return v, true
}

// notification gives the verdict on an interaction whose listeners had ended when its user got a notice.
func (env *environment) notification(f *facts) (api.Verdict, bool) {
	if slices.ContainsFunc(f.runs, func(r *run) bool { return r.End == story.DeadMenu }) {
		return noAnswer.say("have the user run the command again",
			"no listener answered %s, whose menu is older than the bot's process, so the user got the notice",
			f.subject()), true
	}
	if !f.userWasNotified() {
		return api.Verdict{}, false
	}
	return interrupted.say("have the user run the command again; `botnode worker status` shows crashes and restarts",
		"the bot's process ended before it had answered %s, so the user got the notice", f.subject()), true
}
