package why

import (
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/internal/diagnostics/story"
)

func TestAWorkersSecondRunOfAFinishedEventIsExplained(t *testing.T) {
	first := &run{Run: story.Run{Handler: workerHandler, End: story.Done, Began: t0}, node: "joe"}
	second := &run{Run: story.Run{Handler: workerHandler, End: story.Done, Began: t0.Add(time.Second)}, node: "mike"}
	f := &facts{runs: []*run{first, second}}
	for r, want := range map[*run]bool{first: false, second: true} {
		if text := f.runStep(r).Message; strings.Contains(text, "may have repeated its writes") != want {
			t.Errorf("the run on %s: %s", r.node, text)
		}
	}
}
