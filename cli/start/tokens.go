package start

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/remote"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

const hintSimulator = "to try it without Discord, use `botnode dev`; or run the simulator `discordsim` " +
	"(cmd/discordsim in the source), pass the address that it prints as --discord-api, and set any token"

// noTokenError matches ErrNoToken but has its own message.
type noTokenError struct{ words string }

func (e noTokenError) Error() string { return e.words }

// Is supports errors.Is.
func (noTokenError) Is(target error) bool { return target == input.ErrNoToken }

// isMember reports whether a data directory already belongs to a cluster. It also returns true if the
// directory can't be opened, and leaves that error to the node.
func isMember(dir string) bool {
	id, err := membership.OpenExisting(dir)
	if err != nil {
		return !errors.Is(err, membership.ErrNoIdentity) || cluster.CheckIdentity(dir) != nil
	}
	defer func() { _ = id.Close() }() // it was only read
	return id.ClusterID() != ""
}

// joinToken makes the node read its join token when it joins. The file may be missing in two cases:
// a member already has its certificate and may restart with the same flags after the file was
// deleted, and a node that is to join may start before the file exists.
func (c *Config) joinToken(path string) error {
	if path == "" {
		return nil
	}
	c.Node.ClusterTLS = true
	c.Node.ReadJoinToken = func() (string, error) { return remote.ReadJoinToken(path) }
	_, err := remote.ReadJoinToken(path)
	if err == nil {
		return nil
	}
	notThereYet := errors.Is(err, fs.ErrNotExist) || errors.Is(err, input.ErrEmptyToken)
	switch {
	case isMember(c.Node.DataDir):
		c.Notes = append(c.Notes,
			"ignoring an unusable join token, because the node is already a cluster member: "+err.Error())
	case len(c.Node.Join) > 0 && notThereYet:
		c.Notes = append(c.Notes,
			"waiting for a join token (if there is no cluster yet, run `botnode init`): "+err.Error())
	default:
		return err
	}
	return nil
}

// loadTokens finds the bots' tokens.
func (a *Starter) loadTokens(c *Config, flags *pflag.FlagSet, f *input.File) error {
	for _, b := range c.Node.Bots {
		token, err := a.tokenOf(b.Name, flags, f, len(c.Node.Bots))
		if errors.Is(err, input.ErrNoToken) && flags.NArg() > 0 && len(c.Node.Bots) == 1 && !c.Node.HoldBots {
			token, err = a.tokenOfWorker(c)
		}
		if errors.Is(err, input.ErrNoToken) && startsWithoutToken(&c.Node) {
			continue
		}
		switch {
		case err == nil:
			b.Token = token
		case errors.Is(err, fs.ErrNotExist) && mayHaveKeys(&c.Node) && isMember(c.Node.DataDir):
			c.Notes = append(c.Notes, "no local bot token; using the one stored in the cluster: "+err.Error())
		case errors.Is(err, input.ErrNoToken):
			return errs.WithHint(&terminal.UsageError{Err: err}, hintSimulator)
		default:
			return &terminal.UsageError{Err: err}
		}
	}
	return nil
}

// startsWithoutToken reports whether a node may start without a bot's token: either the cluster may supply the token,
// or the bots are on hold and don't connect yet.
func startsWithoutToken(o *node.Options) bool {
	return mayHaveKeys(o) || o.HoldBots
}

// tokenOfWorker returns the token that the worker's own program would use.
func (a *Starter) tokenOfWorker(c *Config) (string, error) {
	token, from, err := WorkerToken(a.Env)
	// A value of another form may be a template's placeholder. So it is tried only by a node that has no other source.
	if errors.Is(err, input.ErrNoToken) && !mayHaveKeys(&c.Node) {
		token, from, err = tokenNamedInConfig()
	}
	switch {
	case err == nil:
		c.Notes = append(c.Notes, "found the bot token: "+from)
	case !errors.Is(err, input.ErrNoToken) && mayHaveKeys(&c.Node):
		// The cluster may have the token, so a fault in the local file must not keep the node from starting.
		c.Notes = append(c.Notes, "no local bot token: "+err.Error())
		err = input.ErrNoToken
	}
	return token, err
}

// mayHaveKeys reports whether a node may use TLS with its peers, and so may get the bots' tokens
// from the cluster. Only the node itself knows for sure.
func mayHaveKeys(o *node.Options) bool {
	host, _, err := net.SplitHostPort(o.ClusterAddr)
	onNetwork := err == nil && !transport.IsLoopback(host)
	tlsByDefault := onNetwork && !o.Insecure
	if o.ClusterTLS || tlsByDefault {
		return true
	}
	_, err = os.Stat(filepath.Join(o.DataDir, trust.FileName))
	return err == nil
}

// tokenOf finds a bot's token in its file, else in the environment; bots is the number of bots.
// Errors never contain the token.
func (a *Starter) tokenOf(bot string, flags *pflag.FlagSet, f *input.File, bots int) (string, error) {
	path := ""
	if e, ok := f.Bots[bot]["token_file"]; ok {
		var err error
		if path, err = f.Words(e); err != nil {
			return "", err
		}
	}
	own := input.Text(flags, "token-file")
	vars := []string{input.TokenVar(bot)}
	switch {
	case bots > 1 && own != "":
		return "", fmt.Errorf("--token-file can't be used with %d bots: "+
			"set token_file for each bot in the configuration file", bots)
	case bots == 1:
		vars = append(vars, "BOTNODE_TOKEN", "DISCORD_TOKEN")
		if own != "" {
			path = own
		}
	}
	token, err := a.Env.BotToken(path, vars...)
	switch {
	case errors.Is(err, input.ErrNoToken) && bots > 1:
		return "", noTokenError{fmt.Sprintf("bot %s: no token: "+
			"set %s, or the bot's token_file in the configuration file", bot, vars[0])}
	case err != nil && bots > 1:
		return "", fmt.Errorf("bot %s: %w", bot, err)
	}
	return token, err
}
