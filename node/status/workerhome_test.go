package status

import (
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestWhatIsSaidOfAWorkerOnNodeB(t *testing.T) {
	a := []string{"a"}
	for name, tc := range map[string]struct {
		home       api.WorkerHome
		code, text string
	}{
		"no home":            {api.WorkerHome{Port: 80}, "", ""},
		"at home":            {api.WorkerHome{Nodes: []string{"a", "b"}, Port: 80, PortNode: "a"}, "", ""},
		"a misspelt home":    {api.WorkerHome{Nodes: []string{"x"}}, "", ""},
		"a removed node":     {api.WorkerHome{Port: 80, PortNode: "x"}, "", ""},
		"its port has moved": {api.WorkerHome{Port: 80, PortNode: "a"}, "worker_port_moved", "left node a: its port 80"},
		"away":               {api.WorkerHome{Nodes: a}, "", "returns at its next restart"},
		"away with a port":   {api.WorkerHome{Nodes: a, Port: 80, Need: "a port"}, "worker_away", "80 is open only on b"},
		"away in need":       {api.WorkerHome{Nodes: a, Need: "it has left db"}, "worker_away", "node a; it has left db"},
		"on its way":         {api.WorkerHome{Nodes: a, Failback: true, IsReturning: true}, "worker_away", "quiet moment"},
		"unfit":              {api.WorkerHome{Nodes: a, Unfit: "no Discord"}, "", "for now: no Discord"},
		"pinned":             {api.WorkerHome{Nodes: a, Pin: "b"}, "", "takeover --release"},
		"failed": {
			api.WorkerHome{Nodes: a, FailedMoves: map[string]string{"a": "a: no Redis"}}, "worker_home_failed", "no Redis",
		},
	} {
		f := finder{Facts: Facts{Status: &api.Status{Nodes: []api.Node{{ID: "a"}, {ID: "b"}}}}}
		f.workerHome(&api.Worker{Node: "b", Home: tc.home})
		code := ""
		for _, p := range f.out {
			code += p.Code
		}
		if said := fmt.Sprint(f.out, f.notes); code != tc.code || !strings.Contains(said, tc.text) {
			t.Errorf("%s: %s", name, said)
		}
	}
}
