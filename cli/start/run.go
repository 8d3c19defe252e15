package start

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/network/outbound"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/system/crash"
	"github.com/botnode/botnode/worker"
)

// clientKeyHint says how to get a key for `botnode run`.
const clientKeyHint = "create a key with `botnode client-key create NAME --rights events,rest,catchup`"

// RunCommand returns `botnode run`.
func (a *Starter) RunCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "run --proxy HOST:PORT,... [flags] -- COMMAND [ARG...]", Args: WorkerArgs,
		Short: "Run a discord.js or discord.py bot against a remote cluster",
		Long: "Run a discord.js or discord.py program as the worker of a remote cluster. If several hosts run it, " +
			"only one host's process is active. If a node stops responding, " +
			"the program restarts and connects to another node. On SIGTERM or SIGINT, " +
			"another host takes over if one is available.\n\n" +
			"Each flag can also be set in the environment (--proxy-ca is BOTNODE_PROXY_CA).",
		Example: "  botnode run --proxy joe:7301,mike:7301,robert:7301 --client-key-file key -- node bot.js",
		RunE: func(cmd *cobra.Command, command []string) error {
			// Core dumps are turned off before the key is read. If that fails, a dump exposes no more than the
			// environment does.
			_ = crash.Abort()
			if err := a.Env.Fill(cmd.Flags(), input.ScopeRun); err != nil {
				return err
			}
			o, err := a.runOptions(cmd.Flags(), command)
			if err != nil {
				return err
			}
			return a.supervise(cmd.Context(), o)
		},
	}
	input.AddFlags(c.Flags(), input.ScopeRun)
	return c
}

// runOptions reads the flags of `botnode run` into the options of its supervisor. It returns only usage errors.
func (a *Starter) runOptions(fs *pflag.FlagSet, command []string) (o worker.Options, err error) {
	if err := worker.Check(command); err != nil {
		return o, &terminal.UsageError{Err: err}
	}
	o.Command = command
	if o.Settings, err = workerSettings(fs); err != nil {
		return o, err
	}
	o.Settings.Name = input.Text(fs, "worker-name")
	if o.Settings.Name == "" {
		if o.Settings.Name, err = os.Hostname(); err != nil {
			return o, terminal.Usagef("can't determine the host name: set --worker-name (%w)", err)
		}
	}
	if o.Nodes, err = proxies(fs); err != nil {
		return o, err
	}
	if o.Key, err = clientKey(a.Env, input.Text(fs, "client-key-file")); err != nil {
		return o, err
	}
	log, err := logOptions(fs)
	if err != nil {
		return o, err
	}
	admins, _ := a.Env("BOTNODE_ADMIN_TOKEN")
	o.Environment = worker.Environment{Variables: a.Options.Environ(), Secrets: []string{o.Key, admins}}
	o.Hide = redact.New(o.Environment.Secrets)
	o.Logger = a.newLogger(log, o.Hide).Named("worker")
	warnOfReadable(o.Logger, input.Text(fs, "client-key-file"))
	return o, nil
}

// clientKey reads the key from a file, or else from the environment.
func clientKey(e input.Environ, file string) (key string, err error) {
	from := input.ClientKeyVariable
	switch value, _ := e(input.ClientKeyVariable); {
	case file != "":
		from = "--client-key-file"
		key, err = input.ReadSecret(file)
	case value != "":
		key, err = input.TrimSecret(value)
	default:
		err = errors.New("not set; set it, or pass --client-key-file")
	}
	if err != nil {
		return "", errs.WithHint(terminal.Usagef("no client key: %s: %w", from, err), clientKeyHint)
	}
	return key, nil
}

// proxies reads --proxy and --proxy-ca.
func proxies(fs *pflag.FlagSet) (nodes []worker.Node, err error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if file := input.Text(fs, "proxy-ca"); file != "" {
		if config.RootCAs, err = remote.ReadRoots("--proxy-ca", file); err != nil {
			return nil, err
		}
	}
	for _, word := range input.List(fs, "proxy") {
		n, err := proxyNode(strings.TrimSpace(word), config)
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(nodes, func(other worker.Node) bool { return other.Addr == n.Addr }) {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 {
		return nil, terminal.Usagef("--proxy is required: list the --proxy-addr of each node")
	}
	return nodes, nil
}

// proxyNode reads one address of --proxy.
func proxyNode(word string, config *tls.Config) (worker.Node, error) {
	scheme, addr, named := strings.Cut(strings.TrimSuffix(word, "/"), "://")
	if !named {
		addr = scheme // Cut has returned the whole word first
		scheme = ""
	}
	if err := checkAddr("--proxy", addr, true); err != nil {
		return worker.Node{}, err
	}
	host, _, _ := net.SplitHostPort(addr) // checkAddr has split it
	switch {
	case scheme == "http", scheme == "" && admin.Loopback(host) && config.RootCAs == nil:
		return worker.Node{Addr: addr, Dial: dialProxy(addr, nil)}, nil
	case scheme == "https", scheme == "":
		config = config.Clone()
		config.ServerName = host
		return worker.Node{Addr: addr, Dial: dialProxy(addr, config)}, nil
	default:
		return worker.Node{}, terminal.Usagef("--proxy: invalid scheme in %q: must be https:// or http://", word)
	}
}

// dialProxy returns a function that connects to a node's proxy, with TLS unless config is nil.
func dialProxy(addr string, config *tls.Config) func(context.Context) (net.Conn, error) {
	return func(ctx context.Context) (net.Conn, error) {
		plain, err := outbound.Dialer(nil)(ctx, "tcp", addr)
		if err != nil || config == nil {
			return plain, err
		}
		secure := tls.Client(plain, config)
		if err := secure.HandshakeContext(ctx); err != nil {
			_ = plain.Close()
			return nil, err
		}
		return secure, nil
	}
}

// supervise runs a supervisor until it is told to stop, or all nodes refuse its key.
func (a *Starter) supervise(ctx context.Context, o worker.Options) error {
	signals, stopSignals := a.Signals()
	defer stopSignals()
	s, err := worker.New(o)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // at worst a temporary folder stays
	s.Start()
	o.Logger.Info("serving", zap.String("name", o.Settings.Name), zap.String("version", a.Options.Version))
	select {
	case err := <-s.Refused():
		return &terminal.UsageError{Err: errs.WithHint(fmt.Errorf("all nodes rejected the client key: %w", err),
			clientKeyHint)}
	case signal := <-signals:
		o.Logger.Info("stopping: handing the worker over to another host, if there is one; "+hurryText,
			zap.Stringer("signal", signal))
	case <-ctx.Done():
		o.Logger.Info("stopping")
	}
	if err := awaitLeave(s.Leave, s.Hurry, signals, nil, o.Logger); err != nil {
		return err
	}
	o.Logger.Info("stopped")
	return nil
}
