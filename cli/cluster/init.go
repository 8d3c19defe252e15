package cluster

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/inspect"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/operator/errs"
)

// startupWait is how long `init` and `join` wait for a node that is still starting.
const startupWait = 10 * time.Second

func (a nodeCommands) init() *cobra.Command {
	c := &cobra.Command{
		Use: "init", Short: "Create a new cluster on a running node", Args: terminal.Exactly(),
		Long: "Create a new cluster on the node at --http. " +
			"Nodes whose --join lists that node will join automatically.\n\n" +
			"You need this only once per cluster, but it is safe to repeat: a member stays in its cluster, " +
			"and a node that has lost its disk rejoins the others. " +
			"The command waits up to ten seconds for the node to start.",
		Annotations: map[string]string{remote.ActsOnItsNode: ""},
	}
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancel()
		var res api.InitResult
		err := whileStarting(ctx, startupWait, func() (err error) {
			res, err = client.Init(ctx)
			return err
		})
		if err != nil {
			return err
		}
		if res.Made {
			a.Printf("created cluster %s\n", res.ClusterID)
		} else {
			a.Printf("the node already belongs to cluster %s\n", res.ClusterID)
		}
		return nil
	})
}

// whileStarting repeats a request for as long as it fails because a node may still be starting. No new attempt begins
// after wait has passed, but an attempt in flight isn't interrupted.
func whileStarting(ctx context.Context, wait time.Duration, request func() error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = pause.Poll(ctx, inspect.WaitEvery, func() bool { // on timeout, err is the last failure
		err = request()
		return !mayBeStarting(err)
	})
	return err
}

// mayBeStarting reports whether the node doesn't listen yet, or says that it or its peer isn't ready.
func mayBeStarting(err error) bool {
	if _, answered := errors.AsType[*errs.APIError](err); answered {
		return errors.Is(err, errs.ErrUnreachable) || errors.Is(err, errs.ErrNotReady)
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
