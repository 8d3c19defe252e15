package inspect

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

// WaitEvery is how often the status is read while waiting.
const WaitEvery = 100 * time.Millisecond

// silentWait is how long `botnode wait` waits before it says what is missing.
const silentWait = 5 * time.Second

func (a viewCommands) wait() *cobra.Command {
	c := &cobra.Command{
		Use: "wait --for CONDITION", Short: "Wait until the cluster is ready, has a leader, or has enough nodes",
		Args: terminal.Exactly(),
		Long: "Wait until a condition is met:\n" +
			"  ready    the cluster is up, and all shards are ready (except manually disconnected ones)\n" +
			"  leader   a leader is known\n" +
			"  nodes=N  at least N voters are alive and have caught up\n" +
			"  worker   at least one bot has a worker, and each worker has an active process\n\n" +
			"Exits with 1 on timeout, or with 3 if the node is still unreachable by then.",
	}
	condition := c.Flags().String("for", "", "the `CONDITION` to wait for: ready, leader, worker or nodes=N")
	timeout := c.Flags().Duration("timeout", time.Minute, "how long to wait")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		holds, err := parseCondition(*condition)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, *timeout)
		defer cancel()
		begun := time.Now()
		hasTold := false
		err = WaitFor(ctx, client, func(st *api.Status) string {
			missing := holds(st)
			if missing != "" && !hasTold && time.Since(begun) >= silentWait {
				hasTold = true
				a.Warnf("still waiting: %s\n", terminal.Visible(missing))
			}
			return missing
		})
		if err != nil {
			return fmt.Errorf("condition %s not met after %s: %w", *condition, terminal.DurationText(time.Since(begun)),
				err)
		}
		a.Printf("%s after %s\n", *condition, terminal.DurationText(time.Since(begun)))
		return nil
	})
}

// condition is what `botnode wait` waits for. It returns "" if the status meets the condition, and otherwise says what
// is missing.
type condition func(*api.Status) string

func parseCondition(text string) (condition, error) {
	if n, ok := strings.CutPrefix(text, "nodes="); ok {
		want, err := strconv.Atoi(n)
		if err != nil || want < 1 {
			return nil, terminal.Usagef("--for %s: the number of nodes must be at least 1", text)
		}
		return func(st *api.Status) string { return missingVoters(st, want) }, nil
	}
	switch text {
	case "ready":
		return notReady, nil
	case "worker":
		return noActiveWorker, nil
	case "leader":
		return func(st *api.Status) string {
			if st.Leader == nil {
				return "no leader is known"
			}
			return ""
		}, nil
	}
	return nil, terminal.Usagef("--for: invalid condition %q: must be ready, leader, worker or nodes=N", text)
}

func missingVoters(st *api.Status, want int) string {
	have := 0
	for _, n := range st.Nodes {
		if n.Alive && n.Voter && !n.CatchingUp && !n.Lagging && n.State != "unknown" { // gossip alone may be stale
			have++
		}
	}
	if have < want {
		return plural.Of(have, "voter") + " alive and caught up"
	}
	return ""
}

func notReady(st *api.Status) string {
	for _, p := range st.Problems {
		lastBotRemoved := p.Code == "bot_removed" && len(st.Bots) == 0
		if p.Code == "bot_not_run" || lastBotRemoved {
			return p.Message
		}
	}
	for _, b := range st.Bots {
		if b.Fatal != "" {
			return "discord refuses bot " + b.Name + ": " + b.Fatal
		}
	}
	switch {
	case st.Health == "down" && len(st.Problems) > 0:
		return "the cluster is down: " + st.Problems[0].Message
	case st.Health == "down":
		return "the cluster is down"
	case st.BotsHeld != "":
		return "the bots are on hold until you run `botnode unhold`: " + st.BotsHeld
	case len(st.Bots) == 0:
		return "there is no bot yet"
	}
	for _, b := range st.Bots {
		if len(b.ShardsByState) == 0 && !b.Manual {
			return whyNoShards(st, b.Name)
		}
		for state, n := range b.ShardsByState {
			if state != "ready" && state != "manual" { // don't wait for manually disconnected shards
				return fmt.Sprintf("%s of bot %s: %s", plural.Of(n, "shard"), b.Name, state)
			}
		}
	}
	return ""
}

// whyNoShards says that a bot has no shards, and why if the status knows.
func whyNoShards(st *api.Status, bot string) string {
	for _, p := range st.Problems {
		if p.Code == "shards_not_ready" && strings.HasPrefix(p.Message, "bot "+bot+":") {
			return p.Message
		}
	}
	return "bot " + bot + " has no shards yet"
}

// WaitFor polls the status until the condition holds. On timeout it returns the last unmet condition or error.
func WaitFor(ctx context.Context, client *api.Client, holds condition) error {
	tick := time.NewTicker(WaitEvery)
	defer tick.Stop()
	var last error
	for {
		once, cancel := context.WithTimeout(ctx, 5*time.Second)
		st, err := client.Status(once, true)
		cancel()
		missing := ""
		if err == nil {
			missing = holds(&st)
			if missing == "" {
				return nil
			}
			err = fmt.Errorf("%w: %s", errs.ErrNotHealthy, missing)
		}
		if remote.IsPermanent(err) {
			return err
		}
		if ctx.Err() == nil || last == nil {
			last = err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return last
		}
	}
}
