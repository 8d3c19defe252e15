package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/network/freebind"
	"github.com/botnode/botnode/internal/operator/errs"
)

// A process binds its addresses even if the machine lacks them, as after a reboot with another address. The only node
// of a cluster then runs, since nobody has to reach it. Any other node ends: it could reach its peers and become their
// leader, while they couldn't reach it.

const (
	missingAddrCure = "if the machine's address has changed, run `botnode setup` again, " +
		"or without setup restart the node with the new address"
	// missingAddrCheck is how often a node looks whether a missing address has come.
	missingAddrCheck = 5 * time.Second
)

// missingAddrs names the flags whose addresses the machine lacks, with their values, or returns "".
func (n *Node) missingAddrs() string {
	if n.o.Network != nil {
		return ""
	}
	addrs := map[string]string{"--cluster-addr": n.o.ClusterAddr}
	maps.Copy(addrs, n.o.ServerAddrs)
	var missing []string
	for _, flag := range slices.Sorted(maps.Keys(addrs)) {
		if freebind.IsMissing(addrs[flag]) {
			missing = append(missing, flag+" "+addrs[flag])
		}
	}
	return strings.Join(missing, " and ")
}

// checkAddrs fails if the machine lacks one of the process's addresses, unless this is the only node of its cluster.
func (n *Node) checkAddrs() error {
	servers := n.raft.Load().Servers()
	if isOnlyNode := len(servers) == 1 && servers[0].ID == n.o.ID; isOnlyNode {
		return nil
	}
	if missing := n.missingAddrs(); missing != "" {
		return errs.WithHint(fmt.Errorf("this machine doesn't have the address of %s", missing), missingAddrCure)
	}
	return nil
}

// tellOfMissingAddrs keeps a problem in the status until the machine has all addresses that it lacked at the start.
func (n *Node) tellOfMissingAddrs(ctx context.Context) {
	told := ""
	for {
		missing := n.missingAddrs()
		p := api.Problem{Code: "address_missing", Hint: missingAddrCure}
		if missing != "" {
			p.Message = fmt.Sprintf("the machine of node %s doesn't have the address of %s: "+
				"the bot runs, but nothing can connect there", n.o.ID, missing)
		}
		if missing != "" && missing != told {
			n.log.Warn(p.Message, zap.String("code", "address_missing"))
		}
		told = missing
		n.problems.Set("", p)
		if missing == "" || pause.For(ctx, missingAddrCheck) != nil {
			return
		}
	}
}
