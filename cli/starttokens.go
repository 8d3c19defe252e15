package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/membership"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/node/cluster"
	"github.com/botnode/botnode/transport"
	"github.com/botnode/botnode/trust"
)

// errNoToken means that no token is configured for the bot.
var errNoToken = errors.New("no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file; " +
	"./.env is read only for a bot's command after --")

const hintSimulator = "to try it without Discord, use `botnode dev`; or run the simulator `discordsim` " +
	"(cmd/discordsim in the source), pass the address that it prints as --discord-api, and set any token"

// noTokenError matches errNoToken but has its own message.
type noTokenError struct{ words string }

func (e noTokenError) Error() string { return e.words }

// Is supports errors.Is.
func (noTokenError) Is(target error) bool { return target == errNoToken }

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
func (c *startConfig) joinToken(path string) error {
	if path == "" {
		return nil
	}
	c.node.ClusterTLS = true
	c.node.ReadJoinToken = func() (string, error) { return readJoinToken(path) }
	_, err := readJoinToken(path)
	if err == nil {
		return nil
	}
	notThereYet := errors.Is(err, fs.ErrNotExist) || errors.Is(err, errEmptyToken)
	switch {
	case isMember(c.node.DataDir):
		c.notes = append(c.notes,
			"ignoring an unusable join token, because the node is already a cluster member: "+err.Error())
	case len(c.node.Join) > 0 && notThereYet:
		c.notes = append(c.notes,
			"waiting for a join token (if there is no cluster yet, run `botnode init`): "+err.Error())
	default:
		return err
	}
	return nil
}

// loadTokens finds the bots' tokens.
func (a *starter) loadTokens(c *startConfig, flags *pflag.FlagSet, f *file) error {
	for _, b := range c.node.Bots {
		token, err := a.tokenOf(b.Name, flags, f, len(c.node.Bots))
		if errors.Is(err, errNoToken) && flags.NArg() > 0 && len(c.node.Bots) == 1 && !c.node.HoldBots {
			token, err = a.tokenOfWorker(c)
		}
		if errors.Is(err, errNoToken) && startsWithoutToken(&c.node) {
			continue
		}
		switch {
		case err == nil:
			b.Token = token
		case errors.Is(err, fs.ErrNotExist) && mayHaveKeys(&c.node) && isMember(c.node.DataDir):
			c.notes = append(c.notes, "no local bot token; using the one stored in the cluster: "+err.Error())
		case errors.Is(err, errNoToken):
			return errs.WithHint(&usageError{err}, hintSimulator)
		default:
			return &usageError{err}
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
func (a *starter) tokenOfWorker(c *startConfig) (string, error) {
	token, from, err := a.env.workerToken()
	// A value of another form may be a template's placeholder. So it is tried only by a node that has no other source.
	if errors.Is(err, errNoToken) && !mayHaveKeys(&c.node) {
		token, from, err = tokenNamedInConfig()
	}
	switch {
	case err == nil:
		c.notes = append(c.notes, "found the bot token: "+from)
	case !errors.Is(err, errNoToken) && mayHaveKeys(&c.node):
		// The cluster may have the token, so a fault in the local file must not keep the node from starting.
		c.notes = append(c.notes, "no local bot token: "+err.Error())
		err = errNoToken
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
func (a *starter) tokenOf(bot string, flags *pflag.FlagSet, f *file, bots int) (string, error) {
	path := ""
	if e, ok := f.bots[bot]["token_file"]; ok {
		var err error
		if path, err = f.words(e); err != nil {
			return "", err
		}
	}
	own := text(flags, "token-file")
	vars := []string{tokenVar(bot)}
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
	token, err := a.env.botToken(path, vars...)
	switch {
	case errors.Is(err, errNoToken) && bots > 1:
		return "", noTokenError{fmt.Sprintf("bot %s: no token: "+
			"set %s, or the bot's token_file in the configuration file", bot, vars[0])}
	case err != nil && bots > 1:
		return "", fmt.Errorf("bot %s: %w", bot, err)
	}
	return token, err
}

// tokenVar is the variable for the token of one bot: BOTNODE_TOKEN_ and its name
// in capitals, with _ for what can't be in a variable's name.
func tokenVar(bot string) string {
	return "BOTNODE_TOKEN_" + strings.Map(func(r rune) rune {
		isLetter := r >= 'A' && r <= 'Z'
		isDigit := r >= '0' && r <= '9'
		if isLetter || isDigit {
			return r
		}
		return '_'
	}, strings.ToUpper(bot))
}
