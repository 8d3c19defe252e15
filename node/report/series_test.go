package report

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestMarks(t *testing.T) {
	started := func(at int64, node, version string) api.Happening {
		return api.Happening{AtMS: at, Kind: api.HappenedStart, Node: node, Version: version}
	}
	var got []int64
	for _, m := range marks([]api.Happening{
		started(13, "joe", "v2"), started(11, "joe", "v1"), started(1, "joe", "v1"), started(14, "joe", "v2"),
		{AtMS: 2, Kind: api.HappenedTakeover, Bot: "b"}, {AtMS: 12, Kind: api.HappenedTakeover, Bot: "b"},
		{AtMS: 15, Kind: api.HappenedTakeover, Bot: "other"}, {AtMS: 16, Kind: api.HappenedWarning},
		{AtMS: 17, Kind: api.HappenedDown}, {AtMS: 18, Kind: api.HappenedDeploy, Bot: "b"},
	}, "b", 10) {
		got = append(got, m.AtMS)
	}
	if want := []int64{12, 13, 17, 18}; !slices.Equal(got, want) {
		t.Errorf("marks at %v, want %v", got, want)
	}
}
