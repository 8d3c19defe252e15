package status

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
)

func TestRecentGapsAreNoted(t *testing.T) {
	now := time.UnixMilli(1_800_000_000_000)
	gap := func(kind string, age time.Duration) fsm.GapRecord {
		return fsm.GapRecord{Shard: fsm.ShardKey{Layout: 4, Index: 3}, Kind: kind, At: now.Add(-age).UnixMilli()}
	}
	for name, tt := range map[string]struct {
		gaps []fsm.GapRecord
		says string
	}{
		"none":         {},
		"an old one":   {gaps: []fsm.GapRecord{gap("session", 25*time.Hour)}},
		"the worker's": {gaps: []fsm.GapRecord{gap(fsm.GapConsumer, time.Hour)}},
		"two of three": {
			gaps: []fsm.GapRecord{gap("jump", 30*time.Hour), gap("jump", time.Hour), gap("session", time.Minute)},
			says: "2 gaps in the last 24 hours; the last ended 1m0s ago, on shard 3, because the shard's session couldn't",
		},
		"by a clock that is ahead": {gaps: []fsm.GapRecord{gap("new", -time.Minute)}, says: "0s ago, on shard 3"},
	} {
		f := readyCluster()
		f.Now = now
		f.Gaps = map[string][]fsm.GapRecord{"x": RecentGaps(&fsm.Bot{Gaps: tt.gaps}, now)}
		problems, notes := Problems(f)
		codes, text := codesAndText(notes)
		if len(problems) > 0 || (codes == "recent_gap") != (tt.says != "") || !strings.Contains(text, tt.says) {
			t.Errorf("%s: problems %+v, notes %+v", name, problems, notes)
		}
	}
}
