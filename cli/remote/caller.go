package remote

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/hosts/tunnel"
)

// Timeouts of requests to a node.
const (
	ReadTimeout    = 20 * time.Second
	CommandTimeout = 60 * time.Second
)

// Caller is the shared base of the commands that call a node.
type Caller struct {
	*terminal.Printer
	Version string // the program's version
	Stdin   io.Reader
	Env     input.Environ
	Environ func() []string
	Flags   func() *pflag.FlagSet // the global flags
	HTTP    *http.Client
	Target  Target // set when the command begins
	// HasOwnNetwork says that HTTP doesn't dial this machine's ports, as when it is setup's tunnel.
	HasOwnNetwork bool
	// IsForSetup marks a deploy that `botnode setup` runs.
	IsForSetup bool
	// Intercept may run a command in place of its usual body, as for a bot in Go. It reports whether it has.
	Intercept func(cmd *cobra.Command, client *api.Client, args []string) (isHandled bool, err error)
}

// Client returns a client for a target. The client lasts until release is called.
func (a *Caller) Client(ctx context.Context, to Target) (c *api.Client, release func(), err error) {
	fs := a.Flags()
	c = &api.Client{BaseURL: to.URL, Bot: input.Text(fs, "bot"), Token: to.Token, HTTP: a.HTTP}
	release = func() {}
	if len(to.Hosts) > 0 {
		t := tunnel.New(to.Hosts...)
		t.AwaitLogin(ctx)
		release = t.Close
		c.BaseURL = tunnel.URL
		c.HTTP = &http.Client{Transport: newDeployTransport(t, to.DeployToken)}
	} else if ca := input.Text(fs, "http-ca"); ca != "" {
		if c.HTTP, err = clientWithCA(ca); err != nil {
			return nil, nil, err
		}
	} else if !a.HasOwnNetwork && mayReachOtherAccount(to) {
		c.HTTP = clientForAccount(input.Text(fs, "http-account"), to.Token != "")
		release = c.HTTP.CloseIdleConnections
	}
	c.HTTP = notingStale(a.Printer, c.HTTP)
	return c, release, nil
}

// Remote makes run the body of c, and returns c. run gets a client for the command's target, and a context that ends
// after timeout, unless timeout is 0.
func (a *Caller) Remote(
	c *cobra.Command, timeout time.Duration, run func(ctx context.Context, c *api.Client, args []string) error,
) *cobra.Command {
	c.RunE = func(cmd *cobra.Command, args []string) error {
		var err error
		if a.Target, err = a.FindTarget(cmd, args); err != nil {
			return err
		}
		client, release, err := a.Client(cmd.Context(), a.Target)
		if err != nil {
			return err
		}
		defer release()
		if isHandled, err := a.Intercept(cmd, client, args); isHandled {
			return err
		}
		ctx := cmd.Context()
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, timeout)
			defer cancel()
		}
		return a.WithOwnBots(run(ctx, client, args))
	}
	return c
}

// Query makes c a command that reads a value with get, and prints the value with show, or as JSON with --json.
func Query[T any](
	a *Caller, c *cobra.Command, get func(context.Context, *api.Client, []string) (T, error), show func(T),
) *cobra.Command {
	return QueryWithin(a, c, ReadTimeout, get, show)
}

// QueryWithin is query with another timeout, or with 0 for none.
func QueryWithin[T any](
	a *Caller, c *cobra.Command, timeout time.Duration,
	get func(context.Context, *api.Client, []string) (T, error), show func(T),
) *cobra.Command {
	asJSON := c.Flags().Bool("json", false, "print JSON")
	return a.Remote(c, timeout, func(ctx context.Context, client *api.Client, args []string) error {
		v, err := get(ctx, client, args)
		if err != nil {
			return err
		}
		if *asJSON {
			return a.PrintJSON(v)
		}
		show(v)
		return nil
	})
}

// Act makes c a command that changes something by calling run, and then prints the message done.
func (a *Caller) Act(
	c *cobra.Command, done string, run func(context.Context, *api.Client, []string) error,
) *cobra.Command {
	return a.Remote(c, CommandTimeout, func(ctx context.Context, client *api.Client, args []string) error {
		if err := run(ctx, client, args); err != nil {
			return err
		}
		words := make([]any, 0, len(args))
		for _, w := range args {
			words = append(words, terminal.Visible(w))
		}
		a.Printf(done+"\n", words...)
		return nil
	})
}

// OptionalReadTimeout bounds a question to a node whose answer a command can do without.
const OptionalReadTimeout = 3 * time.Second
