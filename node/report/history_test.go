package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/botnode/botnode/fsm"
)

func TestGapHappening(t *testing.T) {
	for _, tt := range []struct {
		kind, words string
		shards      []int
	}{
		{"session", "", []int{3}},
		{fsm.GapConsumer, "events 11 to 20", nil},
	} {
		h := gapHappening("b", fsm.GapRecord{Kind: tt.kind, Shard: fsm.ShardKey{Layout: 4, Index: 3}, From: 10, To: 20})
		if h.Code != tt.kind || !strings.Contains(h.Message, tt.words) || !slices.Equal(h.Shards, tt.shards) {
			t.Errorf("%s: %+v", tt.kind, h)
		}
	}
}
