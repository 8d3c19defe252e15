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

// startTime is how long `init` and `join` wait for a node that is still starting.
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
		var res admin.InitResult
		err := whileStarting(ctx, startTime, func() (err error) {
			res, err = client.Init(ctx)
			return err
		})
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

// whileStarting repeats a request for as long as a node that it needs may be starting, and at most
// for wait. That bounds the repeats, not a request in flight.
func whileStarting(ctx context.Context, wait time.Duration, request func() error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = pause.Asking(ctx, waitEvery, func() bool { // on timeout, err is the last failure
		err = request()
		return !mayBeStarting(err)
	})
	return err
}

// mayBeStarting reports whether the node doesn't listen yet, or says that it or its peer isn't ready.
func mayBeStarting(err error) bool {
	if _, answered := errors.AsType[*admin.APIError](err); answered {
		return errors.Is(err, admin.ErrUnreachable) || errors.Is(err, admin.ErrNotReady)
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
