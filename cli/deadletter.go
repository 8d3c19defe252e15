package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/plural"
)

// deadLetterCommands manage events that handlers gave up.
type deadLetterCommands struct{ *asker }

func (a deadLetterCommands) command() *cobra.Command {
	return group("dead-letter", "Events that were given up", []string{"dead-letters"}, a.list(),
		a.retryOrDrop("retry", "Give events to their handlers again", "tried again", true),
		a.retryOrDrop("drop", "Forget events", "dropped", false))
}

// list prints dead letters page by page: a full backlog has hundreds of
// thousands.
func (a deadLetterCommands) list() *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the events that were given up", Args: exactly()}
	handler := c.Flags().String("handler", "", "only what the handler `NAME` gave up")
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, _ []string) error {
		show := a.table()
		if *asJSON {
			show = jsonArray[admin.DeadLetter](a.printer)
		}
		return eachDeadLetters(ctx, client, *handler, show)
	})
}

func (a deadLetterCommands) table() func([]admin.DeadLetter, bool) error {
	t := newTable(a.style, ">pos", "type", ">shard", "handler", ">attempts", "read at", "error")
	return func(letters []admin.DeadLetter, _ bool) error {
		for _, d := range letters {
			t.add(d.Pos, d.Type, d.Shard, strings.Join(d.Handlers, ", "), d.Attempts, time.UnixMilli(d.AtMS).Local().Format(time.DateTime), d.Error)
		}
		_, err := io.WriteString(a.out, t.page())
		return err
	}
}

// eachDeadLetters shows the dead letters of a handler, "" for all, page by page.
func eachDeadLetters(ctx context.Context, client *admin.Client, handler string, show func(page []admin.DeadLetter, last bool) error) error {
	return eachPage(ctx, func(ctx context.Context, from uint64) ([]admin.DeadLetter, uint64, error) {
		return client.DeadLetterPage(ctx, handler, from)
	}, show)
}

// retryOrDrop is a command for some dead letters, or for all.
func (a deadLetterCommands) retryOrDrop(verb, short, done string, retry bool) *cobra.Command {
	all, handler := false, ""
	c := &cobra.Command{Use: verb + " POS... | --all", Short: short, Args: func(cmd *cobra.Command, args []string) error {
		switch {
		case all:
			return exactly()(cmd, args)
		case handler != "":
			return usagef("%s --handler wants --all", cmd.CommandPath())
		case len(args) == 0:
			return usagef("%s needs POS, or --all", cmd.CommandPath())
		}
		return nil
	}}
	c.Flags().BoolVar(&all, "all", false, "every dead letter of the bot")
	c.Flags().StringVar(&handler, "handler", "", "with --all: only what the handler `NAME` gave up")
	return a.remote(c, 0, func(ctx context.Context, client *admin.Client, args []string) error {
		if all {
			return a.all(ctx, client, handler, done, retry)
		}
		positions := make([]uint64, len(args))
		for i, text := range args {
			var err error
			if positions[i], err = strconv.ParseUint(text, 10, 64); err != nil {
				return usagef("%q is not a position: `dead-letter list` shows them", text)
			}
		}
		for _, pos := range positions {
			once, cancel := context.WithTimeout(ctx, commandTimeout)
			err := client.DeadLetter(once, pos, retry)
			cancel()
			if err != nil {
				return err
			}
			a.printf("%d is %s\n", pos, done)
		}
		return nil
	})
}

// all retries or drops each dead letter once, in order of position, and prints the count. It stops
// at the first error, and undoes nothing.
//
// All handlers that gave up an event share one dead letter, so dropping by handler keeps those that
// other handlers gave up too.
func (a deadLetterCommands) all(ctx context.Context, client *admin.Client, handler, done string, retry bool) error {
	count, kept, workers := 0, 0, 0
	act := func(ctx context.Context, d admin.DeadLetter) (bool, error) {
		err := client.DeadLetter(ctx, d.Pos, retry)
		if errors.Is(err, admin.ErrNotFound) {
			return false, nil // already retried or dropped by another client
		}
		return err == nil, err
	}
	err := eachDeadLetters(ctx, client, handler, func(letters []admin.DeadLetter, _ bool) error {
		listed := len(letters)
		if handler != "" && !retry {
			letters = slices.DeleteFunc(letters, func(d admin.DeadLetter) bool { return len(d.Handlers) > 1 })
		}
		kept += listed - len(letters)
		if listed = len(letters); retry {
			letters = slices.DeleteFunc(letters, ofWorker)
			workers += listed - len(letters)
		}
		n, err := eachOf(ctx, atOnce, letters, act)
		count += n
		return err
	})
	a.printf("%s: %s\n", done, plural.Of(count, "event"))
	if kept > 0 {
		_, _ = fmt.Fprintf(a.errOut, "kept: %s that other handlers gave up, too; `dead-letter drop POS` drops one for all of them\n", plural.Of(kept, "event"))
	}
	if workers > 0 {
		_, _ = fmt.Fprintf(a.errOut, "kept: %s of a worker, which can only be dropped\n", plural.Of(workers, "event"))
	}
	return err
}

// ofWorker reports whether a dead letter is a consumer's, which can't be retried.
func ofWorker(d admin.DeadLetter) bool {
	return slices.ContainsFunc(d.Handlers, func(name string) bool {
		return strings.HasPrefix(name, fsm.ConsumerHandler)
	})
}
