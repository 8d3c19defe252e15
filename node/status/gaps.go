package status

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/plural"
)

// gapsAreNotedFor is how long the status names a gap. The counter Bot.Gaps keeps it for good.
const gapsAreNotedFor = 24 * time.Hour

// gapReasons explains the kinds of fsm.GapRecord.
var gapReasons = map[string]string{
	"session":   "the shard's session couldn't be resumed",
	"planned":   "the shard's session was replaced on purpose",
	"jump":      "Discord skipped events when the session was resumed",
	"elsewhere": "another cluster was using the shard's session",
	"state":     "the shard's session was imported from another cluster",
	"succession": "the shard's session was replaced, " +
		"and events may have been missed between the old and the new session",
}

// GapReason says why a gap was recorded.
func GapReason(g fsm.GapRecord) string { return cmp.Or(gapReasons[g.Kind], g.Kind) }

// RecentGaps returns a copy of the gaps that the status names, the oldest first. Events that only a worker has missed
// are left out, since the worker's status counts those.
func RecentGaps(b *fsm.Bot, now time.Time) (recent []fsm.GapRecord) {
	for _, g := range b.Gaps {
		if g.Kind != fsm.GapConsumer && now.Sub(time.UnixMilli(g.At)) < gapsAreNotedFor {
			recent = append(recent, g)
		}
	}
	return recent
}

// gaps tells that a bot may have missed events. It is only a note, because nothing brings those events back.
func (f *finder) gaps(b *api.Bot) {
	recent := f.Gaps[b.Name]
	if len(recent) == 0 {
		return
	}
	last := recent[len(recent)-1]
	f.note("recent_gap", "Discord doesn't send those events again; users who got no answer have to try again",
		"bot %s may have missed events: %s in the last 24 hours; the last ended %s ago, on shard %d, because %s",
		b.Name, plural.Of(len(recent), "gap"), age(max(f.Now.UnixMilli()-last.At, 0)), last.Shard.Index,
		GapReason(last))
}
