package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

// nodeCommands manage the cluster's membership and the nodes' roles.
type nodeCommands struct{ *remote.Caller }

func (a nodeCommands) command() *cobra.Command {
	list := remote.Query(a.Caller, &cobra.Command{Use: "list", Short: "List the nodes", Args: terminal.Exactly()},
		func(ctx context.Context, c *api.Client, _ []string) ([]api.Node, error) { return c.Nodes(ctx) },
		func(nodes []api.Node) { a.Printf("%s", a.table(nodes)) })
	show := remote.Query(a.Caller, &cobra.Command{Use: "show ID", Short: "Show a node", Args: terminal.Exactly("ID")},
		func(ctx context.Context, c *api.Client, args []string) (api.Node, error) {
			return c.Node(ctx, args[0])
		},
		a.show)
	removal := &cobra.Command{Use: "remove ID", Short: "Remove a failed node from the cluster",
		Args: terminal.Exactly("ID")}
	force := removal.Flags().Bool("force", false, "remove the node even if it is up")
	remove := a.Act(removal, "%s is removed",
		func(ctx context.Context, c *api.Client, args []string) error {
			return c.RemoveNode(ctx, args[0], *force)
		})
	promote := a.Act(&cobra.Command{Use: "promote ID", Short: "Promote a node to voter", Args: terminal.Exactly("ID")},
		"%s is a voter",
		func(ctx context.Context, c *api.Client, args []string) error { return c.SetVoter(ctx, args[0], true) })
	demote := a.Act(&cobra.Command{Use: "demote ID", Short: "Demote a node to non-voter", Args: terminal.Exactly("ID")},
		"%s is a non-voter",
		func(ctx context.Context, c *api.Client, args []string) error {
			return c.SetVoter(ctx, args[0], false)
		})
	return terminal.Group("node", "List and manage the cluster's nodes", []string{"nodes", "member", "members"},
		list, show, a.drain("drain", true), a.drain("undrain", false), remove, promote, demote)
}

func (a nodeCommands) drain(verb string, on bool) *cobra.Command {
	if !on {
		return a.Act(&cobra.Command{
			Use: verb + " ID", Short: "Allow a drained node to run shards again", Args: terminal.Exactly("ID"),
		}, "%s can run shards again",
			func(ctx context.Context, c *api.Client, args []string) error { return c.Drain(ctx, args[0], on) })
	}
	c := &cobra.Command{
		Use: verb + " ID", Short: "Move all shards off a node, and keep them off", Args: terminal.Exactly("ID"),
		Long: "Move all shards off a node and wait until it has none. It gets no new shards until `botnode undrain " +
			"ID`. A worker moves at a quiet moment. " +
			"Exits with 1 if no other node can take the shards, or if some remain after the timeout.",
	}
	wait := c.Flags().Duration("timeout", 30*time.Second, "how long to wait for the shards to move; 0 doesn't wait")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		begin, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancel()
		if err := client.Drain(begin, args[0], on); err != nil {
			return err
		}
		if *wait <= 0 {
			a.Printf("%s is draining: its shards move to the other nodes\n", args[0])
			return nil
		}
		bots, err := a.waitDrained(ctx, client, args[0], *wait)
		if err != nil {
			return err
		}
		a.Printf("%s is drained and has no shards\n", args[0])
		for _, b := range bots {
			if b.Worker != nil && b.Worker.Node == args[0] {
				a.Printf("the worker of bot %s is still there, and moves at a quiet moment if another node can run "+
					"it; `botnode worker status` shows where it is\n", b.Name)
			}
		}
		return nil
	})
}

// waitDrained waits until a node has no shards, and returns the bots as they are then.
func (a nodeCommands) waitDrained(
	ctx context.Context, client *api.Client, id string, wait time.Duration,
) (bots []api.Bot, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	err = inspect.WaitFor(ctx, client, func(st *api.Status) string {
		bots = st.Bots
		for _, n := range st.Nodes {
			if n.ID == id && n.Shards > 0 {
				return fmt.Sprintf("%s is draining but still has %s", id, plural.Of(n.Shards, "shard"))
			}
		}
		return ""
	})
	if errors.Is(err, errs.ErrNotHealthy) {
		err = errs.WithHint(err,
			"no other node can take the shards: check `botnode node list` and `botnode shard list`")
	}
	return bots, err
}

func (a nodeCommands) table(nodes []api.Node) *terminal.Table {
	t := terminal.NewTable(a.Style, "id", "state", "status", "voter", "cluster", "http", ">shards", "version")
	for _, n := range nodes {
		status := a.Style.Grade(n.Condition())
		if n.Draining {
			status += a.Style.Yellow(" draining")
		}
		if n.Outdated {
			status += a.Style.Yellow(" outdated")
		}
		t.Add(n.ID, a.Style.Grade(n.State), status, yesNo(n.Voter), terminal.OrDash(n.ClusterAddr),
			terminal.OrDash(n.HTTPAddr), fmt.Sprint(n.Shards), terminal.OrDash(n.Version))
	}
	return t
}

func (a nodeCommands) show(n api.Node) {
	a.PrintFields([][2]any{
		{"id", n.ID}, {"state", a.Style.Grade(n.State)}, {"status", a.Style.Grade(n.Condition())},
		{"voter", yesNo(n.Voter)},
		{"fresh", yesNo(n.Fresh)}, {"draining", yesNo(n.Draining)}, {"cluster", terminal.OrDash(n.ClusterAddr)},
		{"http", terminal.OrDash(n.HTTPAddr)},
		{"proxy", proxyText(n)},
		{"applied", fmt.Sprint(n.AppliedIndex)}, {"shards", fmt.Sprint(n.Shards)},
		{"weight", fmt.Sprint(n.Weight)}, {"max shards", limitText(n.MaxShards)},
		{"events/s", fmt.Sprintf("%.1f", n.EventsPerS)},
		{"memory", terminal.BytesText(n.MemoryBytes)},
		{"up", terminal.DurationText(time.Duration(n.UptimeS) * time.Second)},
		{"version", terminal.OrDash(n.Version)},
	})
}

// proxyText shows where a node's proxy is, and how many clients it has.
func proxyText(n api.Node) string {
	if n.ProxyAddr == "" {
		return "-"
	}
	return n.ProxyAddr + ", " + plural.Of(n.Clients, "client")
}

// limitText formats a limit, where 0 means none.
func limitText(n int) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func (a nodeCommands) leader() *cobra.Command {
	transfer := &cobra.Command{Use: "transfer", Short: "Move leadership to another node", Args: terminal.Exactly()}
	to := transfer.Flags().String("to", "", "the `NODE` to make leader (default: chosen automatically)")
	a.Act(transfer, "leadership moved", func(ctx context.Context, client *api.Client, _ []string) error {
		return client.TransferLeadership(ctx, *to)
	})
	return terminal.Group("leader", "Transfer Raft leadership", nil, transfer)
}
