package cluster

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/input/textfile"
)

func (a shardCommands) disconnectCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "disconnect N", Short: "Disconnect a shard, and print the data needed to resume its session",
		Args: terminal.Exactly("N"),
		Long: "Disconnect a shard from Discord without ending its session, wait for its events to be handled, " +
			"and print the session as JSON. `shard connect --resume` can then resume it in this or another " +
			"cluster.\n\n" +
			"The shard stays disconnected until `shard connect`, even across failures and restarts. " +
			"Repeating the command prints the same data. Resume the session in one cluster only. " +
			"Anyone with this output and the bot's token can take over the session.",
		Example: "  botnode shard disconnect 0 --with-state --out shard0.json\n" +
			"  botnode shard disconnect 0 > shard0.json",
	}
	drain := c.Flags().Duration("drain", 20*time.Second,
		"how long to wait for the shard's received events to be handled, at most 40s; "+
			"events left after that are still handled by this cluster")
	state := c.Flags().Bool("with-state", false, "also print the shard's cached guilds. "+
		"Use this to resume in another cluster, because Discord doesn't resend guilds on a resume")
	out := terminal.OutFlag(c)
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		shard, err := shardNumber(args[0])
		if err != nil {
			return err
		}
		if *drain < 0 || *drain > 40*time.Second {
			return terminal.Usagef("--drain must be between 0s and 40s")
		}
		var info api.Resume
		err = a.Output(*out, func(w io.Writer) (err error) {
			info, err = a.disconnect(ctx, client, shard, *drain, *state, w)
			return err
		})
		if err != nil {
			return err
		}
		if *out != "" {
			a.Printf("shard %s of %d is disconnected after event %d; its resume data is in %s\n",
				shard, info.Total, info.Seq, *out)
		}
		if info.Undone > 0 {
			a.Warnf("%s not handled yet: "+
				"keep this cluster running until `botnode shard show %s` shows 0 unacked (unhandled) events\n",
				plural.Of(info.Undone, "event"), shard)
		}
		if info.SessionID == "" {
			a.Warnf("the shard had no session: there is nothing to resume\n")
		}
		return nil
	})
}

func (a shardCommands) disconnect(
	ctx context.Context, client *api.Client, shard string, drain time.Duration, state bool, w io.Writer,
) (api.Resume, error) {
	bounded, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
	defer cancel()
	info, err := client.DisconnectShard(bounded, shard, drain)
	if err != nil {
		return info, err
	}
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(info); err != nil || !state {
		return info, err
	}
	return info, client.ExportShard(ctx, shard, w)
}

// shardNumber reads a shard's number as the API wants it.
func shardNumber(text string) (string, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", terminal.Usagef("invalid shard number %q: see `botnode shard list`", text)
	}
	return strconv.FormatUint(n, 10), nil
}

func (a shardCommands) connectCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "connect N", Args: terminal.Exactly("N"),
		Short: "Connect a disconnected shard, or add one if the bot uses --shards manual",
		Long: "Connect a shard that was disconnected or, with --shards manual, one that this cluster hasn't run " +
			"yet.\n\n" +
			"With --resume, the shard resumes the session that `shard disconnect` printed in this or another " +
			"cluster, and Discord replays the missed events. Otherwise it resumes the session recorded in this " +
			"cluster, or starts a new one, which uses one of Discord's daily session starts.",
		Example: "  botnode shard connect 0 --of 1\n  botnode shard connect 0 --resume shard0.json --to mike",
	}
	of := c.Flags().Int("of", 0, "the bot's total shard count; required if the cluster doesn't know it yet")
	to := c.Flags().String("to", "",
		"the `NODE` to pin the shard to, as with shard move (default: chosen automatically)")
	resume := c.Flags().String("resume", "", "`FILE` with the output of shard disconnect; - reads standard input")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		shard, err := shardNumber(args[0])
		if err != nil {
			return err
		}
		if c.Flags().Changed("of") && *of < 1 {
			return terminal.Usagef("--of must be at least 1")
		}
		req := api.ConnectRequest{Of: *of, To: *to}
		if *resume != "" {
			if err := a.loadResume(ctx, client, shard, *resume, &req); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
		defer cancel()
		begun := time.Now()
		got, err := client.ConnectShard(ctx, shard, req)
		if err != nil {
			return err
		}
		a.Printf("shard %d of %d is %s on %s after %s (last event: %d, guilds: %d)\n",
			got.ID, got.Total, got.State, terminal.OrDash(got.Owner), terminal.DurationText(time.Since(begun)), got.Seq,
			got.Guilds)
		if got.State != "ready" {
			a.Warnf("the shard is not ready yet: see `botnode status`, or run `botnode wait --for ready`\n")
		}
		return nil
	})
}

// loadResume reads the output of `shard disconnect` into req. It imports the guilds in that output
// first, because they must be cached before the first event arrives.
func (a shardCommands) loadResume(
	ctx context.Context, client *api.Client, shard, path string, req *api.ConnectRequest,
) error {
	in := a.Stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return terminal.Usagef("--resume: %w", err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	values := json.NewDecoder(textfile.Reader(in))
	values.DisallowUnknownFields() // a misspelled seq would be 0
	var info api.Resume
	if err := values.Decode(&info); err != nil {
		return terminal.Usagef("--resume %s is not valid output of `shard disconnect`: %w", path, err)
	}
	if info.Schema == 0 || info.Bot == "" {
		return terminal.Usagef("--resume %s is not valid output of `shard disconnect`", path)
	}
	req.Resume = &info
	if !values.More() {
		if info.Guilds > 0 {
			a.Warnf("the resume data has no cached guilds, so this cluster's cache may be incomplete " +
				"until Discord sends them again; to include them, use `shard disconnect --with-state`\n")
		}
		return nil
	}
	// Check before importing, so that a rejected request leaves nothing behind.
	check := *req
	check.Check = true
	if _, err := client.ConnectShard(ctx, shard, check); err != nil {
		return err
	}
	n, err := client.ImportShard(ctx, shard, info.Total,
		func() (l api.StateLine, err error) { return l, values.Decode(&l) })
	if err != nil {
		return err
	}
	a.Printf("imported the shard's guilds (%s)\n", plural.Of(n, "event"))
	return nil
}
