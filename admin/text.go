package admin

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/internal/wire"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
)

// seesText reports whether the sender may read events. The same right is needed to read the errors of dead letters and
// stories, because they may quote an event.
func (q *request) seesText() bool { return q.needs(fsm.AdminOperate) == nil }

// seesOutput reports whether the sender may read what a worker has printed, and the list of errors. Beyond seesText,
// the deploy right is enough: whoever deploys needs both, and could deploy code that reads the events anyway.
func (q *request) seesOutput() bool { return q.needs(fsm.AdminOperateOrDeploy) == nil }

// errorText returns a handler's error as the caller may see it.
func (q *request) errorText(err string) string {
	if q.seesText() {
		return err
	}
	return api.HiddenText
}

func hideOutput(why *string) { *why = errpattern.WithoutOutput(*why, api.HiddenText) }

// StatusWithoutOutput returns a copy of a status without the last lines of its workers.
func StatusWithoutOutput(st api.Status) api.Status {
	st.Problems = slices.Clone(st.Problems)
	st.Bots = slices.Clone(st.Bots)
	for i := range st.Problems {
		hideOutput(&st.Problems[i].Message)
	}
	st.Notes = slices.Clone(st.Notes)
	for i := range st.Notes {
		hideOutput(&st.Notes[i].Message)
	}
	for i, b := range st.Bots {
		if b.Worker == nil {
			continue
		}
		w := *b.Worker
		hideOutput(&w.Why)
		w.Parts = slices.Clone(w.Parts)
		for j := range w.Parts {
			hideOutput(&w.Parts[j].Why)
		}
		w.Release = releaseWithoutOutput(w.Release)
		w.RolledBack = releaseWithoutOutput(w.RolledBack)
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

// timelineWithoutText returns a copy of a timeline without any errors and stacks. All of them are removed, because
// there is no way to tell which of them quote a user's message.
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

// visibleItem returns an item of the store as the sender may see it. The cluster's timeline is kept in the store too,
// so its errors have to be hidden here as well.
func (q *request) visibleItem(key string, it fsm.KVItem) api.KVItem {
	if strings.HasPrefix(key, fsm.TimelinePrefix) && !q.seesText() {
		var h api.Happening
		_ = json.Unmarshal(it.Value, &h) // what can't be read isn't shown
		hideError(&h)
		it.Value = wire.EncodeJSON(h)
	}
	return api.NewKVItem(key, it.Value, it.Version, it.Expires)
}
