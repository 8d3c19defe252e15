package forget

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/memlog"
)

func TestPurgeIsDue(t *testing.T) {
	const day, dayMS = 24 * time.Hour, 86_400_000
	for name, tt := range map[string]struct {
		retainMS []int64 // by bot
		since    time.Duration
		want     bool
	}{
		"within a period":           {[]int64{30 * dayMS}, day - time.Second, false},
		"after a period":            {[]int64{30 * dayMS}, day, true},
		"the clock was set back":    {[]int64{30 * dayMS}, -day, true},
		"no limit":                  {[]int64{fsm.RetainOff}, 100 * day, false},
		"the shortest limit counts": {[]int64{30 * dayMS, dayMS, fsm.RetainOff}, time.Hour, true},
	} {
		var bots []fsm.Command
		for i, ms := range tt.retainMS {
			config := fmt.Appendf(nil, `{"retain_ms":%d}`, ms)
			bots = append(bots, &fsm.Configure{Bot: fmt.Sprint("b", i), Config: config})
		}
		e := &Eraser{ID: memlog.Leader, State: memlog.Replica(t, bots...), purged: time.Now()}
		if got := e.due(e.purged.Add(tt.since)); got != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestLastPurgeSurvivesARestart(t *testing.T) {
	dir := t.TempDir()
	then := (&Eraser{Dir: dir}).lastPurge().Add(-time.Hour).Truncate(time.Minute)
	if err := os.Chtimes(filepath.Join(dir, PurgedFile), then, then); err != nil {
		t.Fatal(err)
	}
	if got := (&Eraser{Dir: dir}).lastPurge(); !got.Equal(then) {
		t.Errorf("got %v, want %v", got, then)
	}
}
