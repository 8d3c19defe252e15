package status

import (
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

// TestAPlacementOfStrangers is a problem of the status, and no reason to call the
// cluster unhealthy.
func TestAPlacementOfStrangers(t *testing.T) {
	st := &api.Status{
		State: "leader", Leader: &api.LeaderID{ID: "joe"},
		Nodes: []api.Node{{ID: "joe", Voter: true, Alive: true}, {ID: "mike", Voter: true, Alive: true}, {ID: "robert", Voter: true, Alive: true}},
	}
	for placement, words := range map[string]string{
		"spread":                 "",
		"prefer:joe,mike+robert": "",
		"prefer:joe,mikr":        "the shard placement of bot b lists nodes that are not in the cluster: mikr",
		"prefer:anna+bert":       "the shard placement of bot b lists nodes that are not in the cluster: anna, bert; none of the listed nodes exists",
	} {
		st.Bots = []api.Bot{{Name: "b", Layout: 1, Placement: placement, ShardsByState: map[string]int{"ready": 1}}}
		st.Problems, _ = Problems(Facts{Status: st, Refusal: func(string) error { return nil }})
		i := slices.IndexFunc(st.Problems, func(p api.Problem) bool { return p.Code == "placement_unknown_node" })
		switch {
		case (i >= 0) != (words != ""):
			t.Errorf("%s: %+v", placement, st.Problems)
		case i >= 0 && (st.Problems[i].Message != words || st.Problems[i].Hint == ""):
			t.Errorf("%s: %+v", placement, st.Problems[i])
		}
		if h := Health(st); h != "ok" {
			t.Errorf("%s: %s", placement, h)
		}
	}
}
