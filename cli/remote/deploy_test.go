package remote

import (
	"fmt"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestNodeURLs(t *testing.T) {
	for _, tt := range []struct{ own, http, cluster, want string }{
		{"http://127.0.0.1:7201", "127.0.0.1:7202", "127.0.0.1:7102", "[127.0.0.1:7202]"},
		{"localhost:9000", "127.0.0.1:7202", "127.0.0.1:7102", "[]"},
		{"http://127.0.0.1:7201", "127.0.0.1:7202", "10.0.0.2:7101", "[]"},
		{"http://127.0.0.1:7201", "10.0.0.2:7201", "10.0.0.2:7101", "[]"},
		{"https://joe:7201", "127.0.0.1:7201", "10.0.0.2:7101", "[]"},
		{"https://joe:7201", "0.0.0.0:7201", "10.0.0.2:7101", "[https://10.0.0.2:7201]"},
	} {
		st := api.Status{ID: "joe", Nodes: []api.Node{
			{ID: "joe", HTTPAddr: "0.0.0.0:7201"}, {ID: "mike", HTTPAddr: tt.http, ClusterAddr: tt.cluster},
		}}
		if got := fmt.Sprint(nodeURLs(tt.own, &st)[1:]); got != tt.want {
			t.Errorf("%v: %s", tt, got)
		}
	}
}
