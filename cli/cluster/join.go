package cluster

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
)

func (a nodeCommands) join() *cobra.Command {
	c := &cobra.Command{
		Use: "join PEER", Short: "Add a running node to an existing cluster",
		Args: terminal.Exactly("PEER (the cluster address of the other node, HOST:PORT)"),
		Long: "Add the node at --http to a cluster. PEER is the cluster address of any member. " +
			"The node copies the state first, and becomes a voter once it has caught up. " +
			"If it is already a member, nothing changes.",
		Annotations: map[string]string{remote.ActsOnItsNode: ""},
		Example:     "  botnode join 127.0.0.1:7101\n  botnode join --http http://127.0.0.1:7202 127.0.0.1:7101",
	}
	tokenFile := c.Flags().String("join-token-file", "", "`FILE` with a join token; required if the cluster uses TLS")
	wait := c.Flags().Duration("wait", startupWait,
		"how long to wait for either node to start; 0 doesn't wait")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		token, err := remote.ReadJoinToken(*tokenFile)
		if err != nil {
			return err
		}
		begun := time.Now()
		a.Printf("joining %s\n", args[0])
		say := func(text string) { a.Printf("  %-8s %s\n", terminal.DurationText(time.Since(begun)), text) }
		var res api.JoinResult
		tries := 0
		err = whileStarting(ctx, *wait, func() (err error) {
			tries++
			if tries == 2 {
				say("waiting for both nodes to answer")
			}
			res, err = client.Join(ctx, args[0], token, func(stage string) { say(stageText(stage)) })
			return err
		})
		if err != nil {
			return err
		}
		if res.Already {
			a.Printf("the node already belongs to cluster %s\n", res.ClusterID)
			return nil
		}
		a.Printf("joined in %s\n", terminal.DurationText(time.Since(begun)))
		return nil
	})
}

func stageText(stage string) string {
	switch stage {
	case "contacted":
		return "admitted by the leader"
	case "nonvoter":
		return "joined as non-voter"
	case "caught_up":
		return "caught up"
	case "voter":
		return "voter"
	}
	return stage
}

func (a nodeCommands) leave() *cobra.Command {
	c := &cobra.Command{
		Use: "leave", Short: "Gracefully remove a node from its cluster and stop it", Args: terminal.Exactly(),
		Long: "Tell the node at --http to hand over its shards and leadership, leave the cluster, " +
			"clear its data directory and stop.",
		Annotations: map[string]string{remote.ActsOnItsNode: ""},
	}
	return a.Act(c, "left the cluster",
		func(ctx context.Context, client *api.Client, _ []string) error { return client.Leave(ctx) })
}
