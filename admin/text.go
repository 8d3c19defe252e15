package admin

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errpattern"
)

// seesText reports whether the caller may read events. An error may quote one, and so may a worker's output.
func (q *request) seesText() bool { return q.needs(fsm.AdminOperate) == nil }

// seesOutput is seesText for a worker's last lines. Whoever deploys needs them, and could read the events anyway.
func (q *request) seesOutput() bool { return q.seesText() || q.needs(fsm.AdminDeploy) == nil }

// errorText returns a handler's error as the caller may see it.
func (q *request) errorText(err string) string {
	if q.seesText() {
		return err
	}
	return api.HiddenText
}

func hideOutput(why *string) { *why = errpattern.WithoutOutput(*why, api.HiddenText) }

// statusWithoutOutput returns a copy of a status without the last lines of its workers.
func statusWithoutOutput(st api.Status) api.Status {
	st.Problems, st.Bots = slices.Clone(st.Problems), slices.Clone(st.Bots)
	for i := range st.Problems {
		hideOutput(&st.Problems[i].Message)
	}
	for i, b := range st.Bots {
		if b.Worker == nil {
			continue
		}
		w := *b.Worker
		hideOutput(&w.Why)
		w.Release, w.RolledBack = releaseWithoutOutput(w.Release), releaseWithoutOutput(w.RolledBack)
		st.Bots[i].Worker = &w
	}
	return st
}

func releaseWithoutOutput(r *api.WorkerRelease) *api.WorkerRelease {
	if r == nil {
		return nil
	}
	out := *r
	hideOutput(&out.Why)
	return &out
}

// timelineWithoutText returns a copy without errors and stacks. Nothing tells which of them quote a message.
func timelineWithoutText(list []api.Happening) []api.Happening {
	list = slices.Clone(list)
	for i := range list {
		hideError(&list[i])
	}
	return list
}

func hideError(h *api.Happening) {
	h.Stack = ""
	if h.Error != "" {
		h.Error = api.HiddenText
	}
}

// visibleItem returns an item of the store as the caller may see it: the timeline is kept there, too.
func (q *request) visibleItem(key string, it fsm.KVItem) api.KVItem {
	if strings.HasPrefix(key, fsm.TimelinePrefix) && !q.seesText() {
		var h api.Happening
		_ = json.Unmarshal(it.Value, &h) // what can't be read isn't shown
		hideError(&h)
		it.Value = wire.EncodeJSON(h)
	}
	return kvItem(key, it)
}
