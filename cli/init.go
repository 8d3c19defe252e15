package cli

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/pause"
)

// startTime is how long `init` waits for a node that is still starting.
const startTime = 10 * time.Second

func (a nodeCommands) init() *cobra.Command {
	c := &cobra.Command{
		Use: "init", Short: "Make a cluster of a node, once", Args: exactly(),
		Long: "Make a cluster of the node that --http names. The nodes that name it in their --join then join it by themselves.\n\n" +
			"It is run once for a cluster, and does no harm later: a node that belongs to a cluster stays in it, and one that has lost its disk joins the others again. A node that is being started has ten seconds to answer.",
	}
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		ctx, cancel := context.WithTimeout(ctx, commandTimeout)
		defer cancel()
		res, err := makeCluster(ctx, client)
		if err != nil {
			return err
		}
		if res.Made {
			a.printf("made cluster %s\n", res.ClusterID)
		} else {
			a.printf("the node belongs to cluster %s already\n", res.ClusterID)
		}
		return nil
	})
}

// makeCluster asks a node to bootstrap a cluster, retrying while the connection is refused.
func makeCluster(ctx context.Context, client *admin.Client) (res admin.InitResult, err error) {
	retry, cancel := context.WithTimeout(ctx, startTime) // bounds the retries, not a request in flight
	defer cancel()
	_ = pause.Asking(retry, waitEvery, func() bool { // on timeout, err is the last refusal
		res, err = client.Init(ctx)
		return !errors.Is(err, syscall.ECONNREFUSED)
	})
	return res, err
}
