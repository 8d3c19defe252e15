package inspect

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
	"github.com/botnode/botnode/internal/operator/errs"
)

// timerCommands manage a bot's timers.
type timerCommands struct{ *remote.Caller }

func (a timerCommands) command() *cobra.Command {
	show := remote.Query(a.Caller, &cobra.Command{
		Use: "show FUNCTION KEY", Short: "Show a timer and its value", Args: terminal.Exactly("FUNCTION", "KEY"),
	}, func(ctx context.Context, c *api.Client, args []string) (api.Timer, error) {
		return c.Timer(ctx, args[0], args[1])
	}, a.show)
	run := a.Act(&cobra.Command{Use: "run FUNCTION KEY", Short: "Fire a timer now",
		Args: terminal.Exactly("FUNCTION", "KEY")},
		"timer %s %s runs now",
		func(ctx context.Context, c *api.Client, args []string) error {
			return c.RunTimer(ctx, args[0], args[1])
		})
	return terminal.Group("timer", "List, fire and cancel the bot's timers", []string{"timers"}, a.list(), show, run,
		a.cancel())
}

// timersShown is how many timers are listed unless more are asked for.
const timersShown = 100

func (a timerCommands) list() *cobra.Command {
	c := &cobra.Command{
		Use: "list", Short: "List pending timers, earliest first", Args: terminal.Exactly(),
		Long: "List pending timers, earliest first, each with its function, key, due time, guild and value.",
	}
	function := c.Flags().String("function", "", "only timers that call the function `NAME`")
	limit := c.Flags().Int("limit", timersShown, "at most `N` timers; 0 for all")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		if *limit < 0 {
			return terminal.Usagef("--limit must not be negative; 0 lists all timers")
		}
		show := a.table()
		if *asJSON {
			show = remote.JSONArray[api.Timer](a.Printer)
		}
		listed := 0
		end, err := eachTimers(ctx, client, *function, *limit, func(timers []api.Timer, last bool) error {
			listed += len(timers)
			return show(timers, last)
		})
		switch {
		case err != nil:
			return err
		case end.Next != "":
			a.Warnf("showing the next %d of %s; `--limit 0` lists all\n", listed, plural.Of(end.Total, "timer"))
		case !*asJSON:
			a.Printf("%s\n", plural.Of(listed, "timer"))
		}
		return nil
	})
}

// eachTimers passes a function's timers (all timers for "") to show, page by page, up to limit
// unless that is 0. It returns the last page.
func eachTimers(
	ctx context.Context, client *api.Client, function string, limit int,
	show func(timers []api.Timer, last bool) error,
) (api.TimerPage, error) {
	cursor := ""
	shown := 0
	for {
		once, cancel := context.WithTimeout(ctx, remote.ReadTimeout)
		p, err := client.Timers(once, function, cursor, max(0, limit-shown))
		cancel()
		if err != nil {
			return p, err
		}
		cursor = p.Next
		shown += len(p.Timers)
		limitReached := limit > 0 && shown >= limit
		last := cursor == "" || limitReached
		if err := show(p.Timers, last); err != nil || last {
			return p, err
		}
	}
}

func (a timerCommands) table() func([]api.Timer, bool) error {
	t := terminal.NewTable(a.Style, "function", "key", "due", "from now", "guild", "value")
	return func(timers []api.Timer, _ bool) error {
		for _, tm := range timers {
			due := time.UnixMilli(tm.DueMS)
			t.Add(tm.Function, tm.Key, due.Local().Format(time.DateTime), fromNow(due),
				terminal.OrDash(tm.Guild), terminal.Shorten(string(tm.Value), 60))
		}
		_, err := io.WriteString(a.Out, t.Page())
		return err
	}
}

// fromNow says how far a time is from now.
func fromNow(at time.Time) string {
	if d := time.Until(at); d > 0 {
		return "in " + terminal.DurationText(d)
	}
	return terminal.DurationText(time.Since(at)) + " ago"
}

func (a timerCommands) show(t api.Timer) {
	due := time.UnixMilli(t.DueMS)
	a.PrintFields([][2]any{
		{"function", t.Function}, {"key", t.Key}, {"due", due.Local().Format(time.DateTime) + ", " + fromNow(due)},
		{"guild", terminal.OrDash(t.Guild)}, {"channel", terminal.OrDash(t.Channel)},
	})
	a.Printf("%s\n", a.Screen(string(t.Value)))
}

// cancel is a command for some timers of a function, or for all of them.
func (a timerCommands) cancel() *cobra.Command {
	all := false
	c := &cobra.Command{Use: "cancel FUNCTION KEY... | --all", Short: "Cancel timers"}
	c.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case all:
			return terminal.Exactly("FUNCTION")(cmd, args)
		case len(args) < 2:
			return terminal.Usagef("%s needs FUNCTION and KEY, or FUNCTION and --all", cmd.CommandPath())
		}
		return nil
	}
	c.Flags().BoolVar(&all, "all", false, "cancel all timers of the function")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if all {
			return a.cancelAll(ctx, client, args[0])
		}
		for _, key := range args[1:] {
			once, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
			err := client.CancelTimer(once, args[0], key)
			cancel()
			if err != nil {
				return err
			}
			a.Printf("timer %s %s is cancelled\n", terminal.Visible(args[0]), terminal.Visible(key))
		}
		return nil
	})
}

// cancelAll cancels all timers of a function and prints the count. An error undoes nothing.
func (a timerCommands) cancelAll(ctx context.Context, client *api.Client, function string) error {
	count := 0
	_, err := eachTimers(ctx, client, function, 0, func(timers []api.Timer, _ bool) error {
		n, err := remote.SendAll(ctx, remote.BulkConcurrency, timers,
			func(ctx context.Context, t api.Timer) (bool, error) {
				err := client.CancelTimer(ctx, t.Function, t.Key)
				if errors.Is(err, errs.ErrNotFound) {
					return false, nil // already fired, or canceled by another client
				}
				return err == nil, err
			})
		count += n
		return err
	})
	a.Printf("cancelled: %s\n", plural.Of(count, "timer"))
	return err
}
