package inspect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/base/plural"
)

// deadLetterCommands manage dead letters: events that a handler has failed to process, and won't try again.
type deadLetterCommands struct{ *remote.Caller }

func (a deadLetterCommands) command() *cobra.Command {
	return terminal.Group("dead-letter", "Manage events that handlers failed to process",
		[]string{"dead-letters"}, a.list(), a.show(),
		a.retryOrDrop("retry", "Retry dead letters (failed events)", "retried", true),
		a.retryOrDrop("drop", "Delete dead letters (failed events)", "dropped", false))
}

// list prints dead letters page by page, because there may be hundreds of thousands.
func (a deadLetterCommands) list() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the dead letters (failed events)", Args: terminal.Exactly()}
	handler := c.Flags().String("handler", "", "only dead letters of the handler `NAME`")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, _ []string) error {
		show := a.table()
		if *asJSON {
			show = remote.JSONArray[api.DeadLetter](a.Printer)
		}
		return eachDeadLetters(ctx, client, *handler, show)
	})
}

func (a deadLetterCommands) table() func([]api.DeadLetter, bool) error {
	t := terminal.NewTable(a.Style, ">pos", "type", ">shard", "handler", ">attempts", "read at", "guild", "channel",
		"user",
		"error")
	return func(letters []api.DeadLetter, _ bool) error {
		for _, d := range letters {
			t.Add(d.Pos, d.Type, d.Shard, strings.Join(d.Handlers, ", "), d.Attempts, readAt(d),
				cmp.Or(d.Guild, "-"), cmp.Or(d.Channel, "-"), cmp.Or(d.User, "-"), d.Error)
		}
		_, err := io.WriteString(a.Out, t.Page())
		return err
	}
}

func readAt(d api.DeadLetter) string { return time.UnixMilli(d.AtMS).Local().Format(time.DateTime) }

func (a deadLetterCommands) show() *cobra.Command {
	c := &cobra.Command{Use: "show POS", Short: "Show a dead letter and its error", Args: terminal.Exactly("POS")}
	get := func(ctx context.Context, client *api.Client, args []string) (api.DeadLetterDetail, error) {
		pos, err := parsePosition(args[0])
		if err != nil {
			return api.DeadLetterDetail{}, err
		}
		return client.DeadLetterAt(ctx, pos)
	}
	return remote.Query(a.Caller, c, get, func(d api.DeadLetterDetail) {
		a.PrintFields([][2]any{
			{"pos", d.Pos}, {"type", d.Type}, {"shard", d.Shard}, {"read at", readAt(d.DeadLetter)},
			{"guild", cmp.Or(d.Guild, "-")}, {"channel", cmp.Or(d.Channel, "-")}, {"user", cmp.Or(d.User, "-")},
			{"handler", strings.Join(d.Handlers, ", ")}, {"attempts", d.Attempts},
		})
		a.Printf("\n%s\n\n", terminal.VisibleLines(d.Error))
		if d.Payload == nil {
			a.Printf("the event's payload is hidden: viewing it requires a token with the operator right\n")
		} else {
			_ = a.PrintJSON(d.Payload) // it was read as JSON
		}
		a.Printf("\n`botnode why %d` shows the event's handler runs and requests\n", d.Pos)
	})
}

func parsePosition(text string) (uint64, error) {
	pos, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, terminal.Usagef(
			"invalid position %q: use a number from the POS column of `botnode dead-letter list`", text)
	}
	return pos, nil
}

// eachDeadLetters shows the dead letters of a handler, "" for all, page by page.
func eachDeadLetters(
	ctx context.Context, client *api.Client, handler string, show func(page []api.DeadLetter, last bool) error,
) error {
	return remote.EachPage(ctx, func(ctx context.Context, from uint64) ([]api.DeadLetter, uint64, error) {
		return client.DeadLetterPage(ctx, handler, from)
	}, show)
}

// retryOrDrop returns `dead-letter retry` or `dead-letter drop`. Both take the positions of dead letters, or --all.
func (a deadLetterCommands) retryOrDrop(verb, short, done string, retry bool) *cobra.Command {
	var all bool
	var handler string
	c := &cobra.Command{Use: verb + " POS... | --all", Short: short}
	c.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case all:
			return terminal.Exactly()(cmd, args)
		case handler != "":
			return terminal.Usagef("%s --handler needs --all", cmd.CommandPath())
		case len(args) == 0:
			return terminal.Usagef("%s needs the position (POS) of a dead letter, or --all", cmd.CommandPath())
		}
		return nil
	}
	c.Flags().BoolVar(&all, "all", false, "select all of the bot's dead letters")
	c.Flags().StringVar(&handler, "handler", "", "with --all: only dead letters of the handler `NAME`")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		if all {
			return a.all(ctx, client, handler, done, retry)
		}
		positions := make([]uint64, len(args))
		for i, text := range args {
			var err error
			if positions[i], err = parsePosition(text); err != nil {
				return err
			}
		}
		for _, pos := range positions {
			once, cancel := context.WithTimeout(ctx, remote.CommandTimeout)
			err := client.DeadLetter(once, pos, retry)
			cancel()
			if err != nil {
				return err
			}
			a.Printf("dead letter %d is %s\n", pos, done)
		}
		return nil
	})
}

// all asks the node to retry or drop each dead letter once, and prints the count.
//
// If several handlers have failed at the same event, they share one dead letter. So dropping the dead letters of one
// handler keeps each dead letter that another handler has a part in.
func (a deadLetterCommands) all(ctx context.Context, client *api.Client, handler, done string, retry bool) error {
	n, err := client.AllDeadLetters(ctx, handler, retry)
	if err != nil {
		return err
	}
	a.Printf("%s: %s\n", done, plural.Of(n.Done, "event"))
	if n.Shared > 0 {
		_, _ = fmt.Fprintf(a.ErrOut,
			"kept: %s that also failed in other handlers. "+
				"To drop such a dead letter for all its handlers, run `botnode dead-letter drop POS`\n",
			plural.Of(n.Shared, "event"))
	}
	if n.OfWorker > 0 {
		_, _ = fmt.Fprintf(a.ErrOut,
			"kept: %s that failed in a worker; a worker's dead letters can be dropped but not retried\n",
			plural.Of(n.OfWorker, "event"))
	}
	return nil
}
