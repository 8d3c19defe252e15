package worker

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/redact"
	"github.com/botnode/botnode/worker/link"
)

// Environment says what a copy inherits.
type Environment struct {
	// Variables are the supervisor's own, as NAME=value.
	Variables []string
	// Token is the bot's real token, besides that in DISCORD_TOKEN. A variable that holds it gets the copy's key.
	Token string
	// Secrets are values, and Withheld are names, of variables that a copy doesn't get.
	Secrets, Withheld []string
	// Simulated says that the node's Discord isn't the real one. The program's own token then stands for the node's
	// bot, whoever it belongs to, and the add-ons send no bot's token to Discord.
	Simulated bool
}

// envSimulated is set for the add-ons if [Environment.Simulated] is.
const envSimulated = "BOTNODE_WORKER_SIMULATED"

// serviceVariables are what systemd tells the node's own process.
var serviceVariables = []string{
	"CREDENTIALS_DIRECTORY", "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC",
	"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES",
}

// of returns the environment of a copy. Of two values of a variable, package exec takes the last.
func (e *Environment) of(addons, url, key string) []string {
	variables := e.inherited(key)
	if e.Simulated {
		variables = append(variables, envSimulated+"=1")
	}
	return append(variables,
		link.EnvURL+"="+url, link.EnvKey+"="+key, link.EnvToken+"="+key,
		e.prepend("NODE_OPTIONS", "--require "+quoteOption(filepath.Join(addons, nodeEntry)), " "),
		// As one word: Bun would take a second for its subcommand.
		e.prepend("BUN_OPTIONS", quoteOption("--preload="+filepath.Join(addons, nodeEntry)), " "),
		e.prepend("PYTHONPATH", filepath.Join(addons, pythonPath), string(filepath.ListSeparator)),
		"PYTHONUNBUFFERED=1",
	)
}

// inherited returns the variables without the supervisor's secrets.
func (e *Environment) inherited(key string) (out []string) {
	tokens := []string{e.Token, strings.TrimSpace(e.lookup(link.EnvToken))}
	secrets := slices.Concat(e.Secrets, tokens)
	for _, pair := range e.Variables {
		name, value, _ := strings.Cut(pair, "=")
		holds := func(secret string) bool { return len(secret) >= redact.Shortest && strings.Contains(value, secret) }
		switch i := slices.IndexFunc(tokens, holds); {
		case strings.HasPrefix(strings.ToUpper(name), "BOTNODE_"):
		case slices.Contains(serviceVariables, name), slices.Contains(e.Withheld, name):
		case i >= 0 && strings.TrimPrefix(strings.TrimSpace(value), "Bot ") == tokens[i]:
			out = append(out, name+"="+strings.Replace(value, tokens[i], key, 1))
		case !slices.ContainsFunc(secrets, holds):
			out = append(out, pair)
		}
	}
	return out
}

func (e *Environment) lookup(name string) string {
	for _, pair := range slices.Backward(e.Variables) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// prepend puts an entry first in a variable: the add-on has to be loaded before the program's own preloads.
func (e *Environment) prepend(name, entry, separator string) string {
	if own := e.lookup(name); own != "" {
		entry += separator + own
	}
	return name + "=" + entry
}

// quoteOption quotes a word of NODE_OPTIONS or BUN_OPTIONS.
func quoteOption(word string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
}
