package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
)

func (a nodeCommands) join() *cobra.Command {
	c := &cobra.Command{
		Use: "join PEER", Short: "Make a node join the cluster of another", Args: exactly("PEER (the cluster address of the other node, HOST:PORT)"),
		Long: "Make the node that --http names join the cluster of the node at PEER, its cluster address. " +
			"It copies the state first and votes once it has caught up. If it is a member of that cluster already, " +
			"nothing changes.",
		Example: "  botnode join 127.0.0.1:7101\n  botnode join --http http://127.0.0.1:7202 127.0.0.1:7101",
	}
	tokenFile := c.Flags().String("join-token-file", "", "`FILE` with a join token of that cluster, where its nodes have TLS between them")
	wait := c.Flags().Duration("wait", startTime,
		"how long to wait for either node if it is still starting; 0 not to wait")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		token, err := readJoinToken(*tokenFile)
		if err != nil {
			return err
		}
		begun := time.Now()
		a.printf("joining %s\n", args[0])
		say := func(text string) { a.printf("  %-8s %s\n", durationText(time.Since(begun)), text) }
		var res admin.JoinResult
		tries := 0
		err = whileStarting(ctx, *wait, func() (err error) {
			if tries++; tries == 2 {
				say("waiting for both nodes to answer")
			}
			res, err = client.Join(ctx, args[0], token, func(stage string) { say(stageText(stage)) })
			return err
		})
		if err != nil {
			return err
		}
		if res.Already {
			a.printf("the node belongs to cluster %s already\n", res.ClusterID)
			return nil
		}
		a.printf("joined in %s\n", durationText(time.Since(begun)))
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
		Use: "leave", Short: "Make a node hand everything over, leave its cluster and stop", Args: exactly(),
		Long: "Make the node that --http names hand its shards and its leadership over, leave its cluster, clear its data directory and stop.",
	}
	return a.act(c, "left the cluster", func(ctx context.Context, client *admin.Client, _ []string) error { return client.Leave(ctx) })
}
