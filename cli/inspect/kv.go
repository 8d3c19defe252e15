package inspect

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// kvCommands read and write a bot's key-value store.
type kvCommands struct{ *remote.Caller }

func (a kvCommands) command() *cobra.Command {
	return terminal.Group("kv", "Read and write the bot's key-value store", nil, a.get(), a.put(),
		a.remove(), a.list(), a.load(), a.watch())
}

func (a kvCommands) get() *cobra.Command {
	c := &cobra.Command{Use: "get KEY", Short: "Print a value", Args: terminal.Exactly("KEY")}
	linearizable := c.Flags().Bool("linearizable", false,
		"make a linearizable read, which sees every write committed so far")
	raw := c.Flags().Bool("raw", false, "print the value's bytes and nothing else")
	return remote.Query(a.Caller, c, func(ctx context.Context, c *api.Client, args []string) (api.KVItem, error) {
		if *linearizable {
			return c.KV(ctx, args[0], api.Linearizable)
		}
		return c.KV(ctx, args[0], api.Local)
	}, func(it api.KVItem) {
		if b, err := it.Bytes(); err == nil && *raw {
			_, _ = a.Out.Write(b)
			return
		}
		a.Printf("%s\n", a.Screen(valueText(it)))
	})
}

// ifVersionFlag adds --if-version to a command.
func ifVersionFlag(c *cobra.Command) func() *uint64 {
	v := c.Flags().Uint64("if-version", 0,
		"change the key only if it has this version; 0 means that the key must not exist")
	return func() *uint64 {
		if c.Flags().Changed("if-version") {
			return v
		}
		return nil
	}
}

func (a kvCommands) put() *cobra.Command {
	c := &cobra.Command{
		Use: "put KEY VALUE|-", Short: "Write a value; if VALUE is -, read it from standard input",
		Args: terminal.Exactly("KEY", "VALUE"),
	}
	condition := ifVersionFlag(c)
	return a.Remote(c, remote.CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		value := []byte(args[1])
		if args[1] == "-" {
			var err error
			if value, err = io.ReadAll(a.Stdin); err != nil {
				return err
			}
		}
		v, err := client.PutKV(ctx, args[0], value, condition())
		if err != nil {
			return err
		}
		a.Printf("%s has version %d\n", terminal.Visible(args[0]), v)
		return nil
	})
}

func (a kvCommands) remove() *cobra.Command {
	c := &cobra.Command{Use: "delete KEY", Short: "Delete a key", Args: terminal.Exactly("KEY")}
	condition := ifVersionFlag(c)
	return a.Act(c, "%s is deleted", func(ctx context.Context, client *api.Client, args []string) error {
		return client.DeleteKV(ctx, args[0], condition())
	})
}

// watch prints a key each time that its version changes.
func (a kvCommands) watch() *cobra.Command {
	c := &cobra.Command{
		Use: "watch KEY", Short: "Print a value whenever it changes, until interrupted", Args: terminal.Exactly("KEY"),
	}
	every := c.Flags().Duration("every", time.Second, "polling interval")
	return a.Remote(c, 0, func(ctx context.Context, client *api.Client, args []string) error {
		tick := time.NewTicker(max(*every, 10*time.Millisecond))
		defer tick.Stop()
		f := remote.Follower{Printer: a.Printer}
		var seen *uint64
		for {
			var it api.KVItem
			err := f.Ask(ctx, func(ctx context.Context) (err error) {
				it, err = readWatched(ctx, client, args[0], seen)
				return err
			})
			switch {
			case ctx.Err() != nil:
				return nil
			case err != nil:
				return err
			case seen == nil || it.Version != *seen:
				a.Printf("%d\t%s\n", it.Version, a.Screen(valueText(it)))
			}
			seen = &it.Version
			select {
			case <-tick.C:
			case <-ctx.Done():
				return nil
			}
		}
	})
}

// readWatched reads a key; an absent key has version 0. If the version differs from seen, readWatched reads the key
// again with a linearizable read, because a node that has restarted shows older values until it has caught up.
func readWatched(ctx context.Context, client *api.Client, key string, seen *uint64) (api.KVItem, error) {
	read := func(consistency string) (api.KVItem, error) {
		it, err := client.KV(ctx, key, consistency)
		if errors.Is(err, errs.ErrNotFound) {
			return api.KVItem{}, nil
		}
		return it, err
	}
	it, err := read(api.Local)
	if err != nil || seen == nil || it.Version == *seen {
		return it, err
	}
	return read(api.Linearizable)
}

// valueText returns a value for display: unchanged if it is valid UTF-8, and quoted otherwise.
func valueText(it api.KVItem) string {
	b, err := it.Bytes()
	if err != nil || !utf8.Valid(b) {
		return strconv.Quote(string(b))
	}
	return string(b)
}

// keyText returns a key for display. A key that begins or ends with white space is quoted, so that the space can be
// seen.
func keyText(key string) string {
	if strings.TrimSpace(key) != key {
		return strconv.Quote(key)
	}
	return key
}
