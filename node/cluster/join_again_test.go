package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/node"
)

func TestJoinAtAMember(t *testing.T) {
	for _, tls := range []bool{false, true} {
		simtest.Sub(t, fmt.Sprint("tls=", tls), func(t *testing.T) {
			l, ctx := withTLS(t, 3, func(id string, o *node.Options) {
				o.ClusterTLS, o.Bootstrap = tls, o.Bootstrap || id == "other"
			})
			one, two, down := l.Node("node1"), l.Node("node2"), l.Node("node3").Addr()
			l.Kill("node3")
			for what, peer := range map[string]string{"another member": one.Addr(), "itself": two.Addr(),
				"a dead member": down} {
				if res, err := two.Join(ctx, peer, "", nil); err != nil || !res.Already ||
					res.ClusterID != one.ClusterID() {
					t.Errorf("%s: %+v, %v", what, res, err)
				}
			}
			idle := "to no cluster"
			if tls { // it has no certificate to answer with
				idle = "because it hasn't joined a cluster"
			}
			for id, says := range map[string]string{"other": "to cluster", "idle": idle} {
				n, end, err := l.Outside(id)
				must(t, err)
				if _, err := two.Join(ctx, n.Addr(), "", nil); !errors.Is(err, errs.ErrRefused) ||
					!strings.Contains(err.Error(), says) {
					t.Errorf("%s: %v", id, err)
				}
				end()
			}

			// The log of a node that was removed while it was down still lists it.
			must(t, one.Admin().Nodes.RemoveNode(ctx, "node3", true))
			started, cancel := context.WithCancel(ctx)
			cancel() // it never registers
			_ = l.Restart(started, "node3")
			if _, err := l.Node("node3").Join(ctx, one.Addr(), "", nil); !errors.Is(err, errs.ErrRefused) ||
				!strings.Contains(err.Error(), "removed") {
				t.Errorf("a removed node: %v", err)
			}
		})
	}
}
