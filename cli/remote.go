package cli

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/hosts/tunnel"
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
	target  target // set when the command begins
	// isForSetup marks a deploy that `botnode setup` runs.
	isForSetup bool
}

// client returns a client for a target. The client lasts until release is called.
func (a *caller) client(ctx context.Context, to target) (c *api.Client, release func(), err error) {
	fs := a.flags()
	c = &api.Client{BaseURL: to.url, Bot: text(fs, "bot"), Token: to.token, HTTP: a.http}
	release = func() {}
	if len(to.hosts) > 0 {
		t := tunnel.New(to.hosts...)
		t.AwaitLogin(ctx)
		release = t.Close
		c.BaseURL = tunnel.URL
		c.HTTP = &http.Client{Transport: newDeployTransport(t, to.deployToken)}
	} else if ca := text(fs, "http-ca"); ca != "" {
		if c.HTTP, err = clientWithCA(ca); err != nil {
			return nil, nil, err
		}
	}
	c.HTTP = a.notingStale(c.HTTP)
	return c, release, nil
}

// remote makes run the body of c, and returns c. run gets a client for the command's target, and a context that ends
// after timeout, unless timeout is 0.
func (a *caller) remote(
	c *cobra.Command, timeout time.Duration, run func(ctx context.Context, c *api.Client, args []string) error,
) *cobra.Command {
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var err error
		if a.target, err = a.findTarget(cmd, args); err != nil {
			return err
		}
		client, release, err := a.client(cmd.Context(), a.target)
		if err != nil {
			return err
		}
		defer release()
		if isHandled, err := a.runForGoBot(cmd, client, args); isHandled {
			return err
		}
		ctx := cmd.Context()
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		return a.withOwnBots(run(ctx, client, args))
	}
	return c
}

// query makes c a command that reads a value with get, and prints the value with show, or as JSON with --json.
func query[T any](
	a *caller, c *cobra.Command, get func(context.Context, *api.Client, []string) (T, error), show func(T),
) *cobra.Command {
	return queryWithin(a, c, readTimeout, get, show)
}

// queryWithin is query with another timeout, or with 0 for none.
func queryWithin[T any](
	a *caller, c *cobra.Command, timeout time.Duration,
	get func(context.Context, *api.Client, []string) (T, error), show func(T),
) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.remote(c, timeout, func(ctx context.Context, client *api.Client, args []string) error {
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
