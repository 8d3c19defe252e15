package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/logthrottle"
)

// maxText bounds each text field of a warning.
const maxText = 4 << 10

// Log returns a core that writes to the given one, and also records the warnings and errors that have a
// code. hide removes secrets from what is recorded.
func (r *Recorder) Log(to zapcore.Core, hide func(string) string) zapcore.Core {
	return zapcore.NewTee(to, &warningCore{r: r, hide: hide})
}

// warningCore is the core that records warnings.
type warningCore struct {
	r      *Recorder
	hide   func(string) string
	fields []zapcore.Field
}

// Enabled implements zapcore.LevelEnabler.
func (*warningCore) Enabled(l zapcore.Level) bool { return l >= zapcore.WarnLevel }

// With implements zapcore.Core.
func (w *warningCore) With(fields []zapcore.Field) zapcore.Core {
	return &warningCore{w.r, w.hide, append(slices.Clip(w.fields), fields...)}
}

// Check implements zapcore.Core.
func (w *warningCore) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if w.Enabled(e.Level) {
		return to.AddCore(e, w)
	}
	return to
}

// Sync implements zapcore.Core.
func (*warningCore) Sync() error { return nil }

// Write implements zapcore.Core.
func (w *warningCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	enc := zapcore.NewMapObjectEncoder()
	for _, list := range [][]zapcore.Field{w.fields, fields} {
		for _, f := range list {
			f.AddTo(enc)
		}
	}
	text := func(key string) string {
		if v, ok := enc.Fields[key]; ok {
			s := w.hide(fmt.Sprint(v))
			return s[:min(len(s), maxText)]
		}
		return ""
	}
	// A rollback has happenings of its own, which the timeline shows once and not for each node.
	if code := text("code"); code == "" || code == "release_rolled_back" {
		return nil
	}
	h := api.Happening{
		AtMS: e.Time.UnixMilli(), Kind: api.HappenedWarning, Node: w.r.self.ID, Bot: text("bot"),
		Code: text("code"), Message: w.hide(e.Message), Handler: cmp.Or(text("command"), text("handler")),
		Error: cmp.Or(text("panic"), text("error")), Stack: text("stack"), From: text("peer"),
		Guild: text("guild"), Channel: text("channel"), User: text("user"),
	}
	h.Pos, _ = enc.Fields["pos"].(uint64)
	if at, ok := enc.Fields[logthrottle.LastKey].(time.Time); ok {
		h.AtMS = at.UnixMilli()
	}
	if n, ok := enc.Fields["shard"].(uint32); ok {
		h.Shards = []int{int(n)}
	}
	times, _ := enc.Fields["times"].(int64)
	h.Times = max(int(times), 1)
	w.r.warn(h)
	return nil
}

// maxCauses is how many causes of one warning are told apart. An error that differs each time must not fill the ring.
const maxCauses = 5

// warn records a warning. Repeats with the same cause are merged into one happening. Once a warning has maxCauses
// causes, a repeat with yet another cause is merged into the happening that has occurred least often.
func (r *Recorder) warn(h api.Happening) {
	why := errpattern.Of(h.Error)
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.warnings.list
	if i := repeated(list, &h, why); i >= 0 {
		h.ID = list[i].ID
		h.Times += list[i].Times
		r.warnings.list = slices.Delete(list, i, i+1)
	}
	r.add(&r.warnings, h)
}

// repeated returns the index of the warning that h is merged into, or -1. why is the pattern of h's error.
func repeated(list []ringItem, h *api.Happening, why string) int {
	rarest := -1
	causes := 0
	for i := range list {
		n := &list[i]
		same := n.Code == h.Code && n.Message == h.Message && n.Bot == h.Bot && n.Handler == h.Handler
		if !same || n.From != h.From || !slices.Equal(n.Shards, h.Shards) {
			continue
		}
		if errpattern.Of(n.Error) == why {
			return i
		}
		causes++
		if rarest < 0 || n.Times < list[rarest].Times {
			rarest = i
		}
	}
	if causes < maxCauses {
		return -1
	}
	return rarest
}
