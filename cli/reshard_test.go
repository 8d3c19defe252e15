package cli

import (
	"strings"
	"testing"

	"github.com/botnode/botnode/admin/api"
)

func TestReshardSaysWhatAManagerGetsNext(t *testing.T) {
	for told, isSaid := range map[int]bool{0: false, 2: true, 4: false} {
		worker := api.Worker{ManagerShardsTold: told, Parts: []api.WorkerPart{{TotalShards: 3}}}
		for _, flag := range []string{"--dry-run", "--detach"} {
			node := scripted(answering(worker), saying(`{"from":2,"to":4}`))
			code, out, errOut := runAgainst(t, node, "", "reshard", "--to", "4", flag)
			for _, words := range []string{"got 2", "gets 4 at its next start", "botnode restart", "totalShards: 3"} {
				if code != 0 || strings.Contains(out, words) != isSaid {
					t.Errorf("told %d, %s, %q: %d %s%s", told, flag, words, code, out, errOut)
				}
			}
		}
	}
}
