package cli

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
)

// Timeouts of requests to a node.
const (
	readTimeout    = 20 * time.Second
	commandTimeout = 60 * time.Second
)

// caller is the shared base of the commands that call a node.
type caller struct {
	*printer
	version string // the program's version
	stdin   io.Reader
	env     environ
	environ func() []string
	flags   func() *pflag.FlagSet // the global flags
	http    *http.Client
}

// client speaks to the node that --http names.
func (a *caller) client() (*api.Client, error) {
	a.noteMistyped()
	fs := a.flags()
	token, err := a.env.adminToken()
	if err != nil {
		return nil, err
	}
	c := &api.Client{BaseURL: text(fs, "http"), Bot: text(fs, "bot"), Token: token, HTTP: a.http}
	if ca := text(fs, "http-ca"); ca != "" {
		if c.HTTP, err = clientWithCA(ca); err != nil {
			return nil, err
		}
	}
	c.HTTP = a.notingStale(c.HTTP)
	return c, nil
}

// remote makes run the body of c, and returns c. run gets a client for the node at --http, and a context that ends
// after timeout, unless timeout is 0.
func (a *caller) remote(
	c *cobra.Command, timeout time.Duration, run func(ctx context.Context, c *api.Client, args []string) error,
) *cobra.Command {
	c.RunE = func(cmd *cobra.Command, args []string) error {
		client, err := a.client()
		if err != nil {
			return err
		}
		ctx := cmd.Context()
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		return run(ctx, client, args)
	}
	return c
}

// query makes c a command that reads a value with get, and prints the value with show, or as JSON with --json.
func query[T any](
	a *caller, c *cobra.Command, get func(context.Context, *api.Client, []string) (T, error), show func(T),
) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, readTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		v, err := get(ctx, client, args)
		if err != nil {
			return err
		}
		if *asJSON {
			return a.printJSON(v)
		}
		show(v)
		return nil
	})
}

// act makes c a command that changes something by calling run, and then prints the message done.
func (a *caller) act(
	c *cobra.Command, done string, run func(context.Context, *api.Client, []string) error,
) *cobra.Command {
	return a.remote(c, commandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		if err := run(ctx, client, args); err != nil {
			return err
		}
		words := make([]any, 0, len(args))
		for _, w := range args {
			words = append(words, visible(w))
		}
		a.printf(done+"\n", words...)
		return nil
	})
}
