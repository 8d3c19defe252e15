package author

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
)

// A join that is cut off after the admission, by a caller who goes away or by
// the joiner's death, still ends with a voter.
func TestCutOffJoinsEndWithVoters(t *testing.T) {
	simtest.Run(t, func(t *testing.T) {
		robertsDisk := node.NewMemory()
		c := start(t, pinger, setup{tune: func(o *node.Options) {
			if o.ID == "robert" {
				o.Memory, o.ClusterAddr = robertsDisk, "127.0.0.1:7003"
			}
		}})
		outside := func(id string) (*node.Node, func()) {
			n, kill, err := c.Outside(id)
			must(t, err)
			kill = sync.OnceFunc(kill)
			t.Cleanup(kill)
			return n, kill
		}
		voters := func(want int) {
			t.Helper()
			wait.For(t, "the joiner votes", func() error {
				got := slices.DeleteFunc(c.status().Nodes, func(n api.Node) bool { return !n.Voter })
				return wait.That(len(got) == want, "%d voters, want %d", len(got), want)
			})
		}
		peer := c.Node("joe").Addr()

		mike, _ := outside("mike")
		hasty, leave := context.WithCancel(c.ctx)
		if _, err := mike.Join(hasty, peer, "", func(string) { leave() }); err != nil {
			t.Errorf("the caller went away: %v", err)
		}
		voters(2)

		robert, kill := outside("robert")
		dead := make(chan struct{})
		_, err := robert.Join(c.ctx, peer, "", func(stage string) {
			if stage == "nonvoter" {
				kill()
				close(dead)
			}
		})
		<-dead
		if err == nil {
			t.Fatal("the joiner's death went unnoticed")
		}
		outside("robert")
		voters(3)
	})
}
