package worker

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/worker/link"
)

// Environment says which environment variables the worker's program inherits from the supervisor. The program never
// gets the bot's real token. It gets a key in the token's place, which is valid only at its node.
type Environment struct {
	// Variables are the supervisor's own variables, as NAME=value.
	Variables []string
	// Token is the bot's real token. The value of DISCORD_TOKEN counts as a real token too. In a variable whose value
	// is such a token, the key replaces it.
	Token string
	// Secrets are texts that the program must not see: a variable whose value contains one is left out.
	Secrets []string
	// Withheld are the names of further variables that are left out.
	Withheld []string
	// Simulated says that the node talks to a simulated Discord. Whichever token the program has then stands for the
	// node's bot, and the add-ons send no bot's token to the real Discord.
	Simulated bool
}

// envSimulated is set for the add-ons if [Environment.Simulated] is.
const envSimulated = "BOTNODE_WORKER_SIMULATED"

// serviceVariables are what systemd tells the node's own process. They aren't meant for its children.
var serviceVariables = []string{
	"CREDENTIALS_DIRECTORY", "NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC",
	"LISTEN_PID", "LISTEN_FDS", "LISTEN_FDNAMES",
}

// With returns the environment with further variables, which replace those of the same names.
func (e *Environment) With(variables []string) Environment {
	with := *e
	with.Variables = slices.Concat(e.Variables, variables)
	return with
}

// of returns the environment for one run of the program: the inherited variables, the node's url, the key, and the
// options that make Node.js, Bun and Python load botnode's add-on from the folder addons. If a variable appears twice,
// package exec takes the last value.
func (e *Environment) of(addons, url, key string) []string {
	variables := e.inherited(key)
	if e.Simulated {
		variables = append(variables, envSimulated+"=1")
	}
	return append(variables,
		link.EnvURL+"="+url, link.EnvKey+"="+key, link.EnvToken+"="+key,
		e.prepend("NODE_OPTIONS", "--require "+quoteOption(filepath.Join(addons, nodeEntry)), " "),
		// The option and its value are one word, since Bun would take a second word for its subcommand.
		e.prepend("BUN_OPTIONS", quoteOption("--preload="+filepath.Join(addons, nodeEntry)), " "),
		e.prepend("PYTHONPATH", filepath.Join(addons, pythonPath), string(filepath.ListSeparator)),
		"PYTHONUNBUFFERED=1",
	)
}

// inherited returns the supervisor's variables without its secrets, and with key in place of the bot's token.
func (e *Environment) inherited(key string) (out []string) {
	tokens := []string{e.Token, strings.TrimSpace(e.Lookup(link.EnvToken))}
	secrets := slices.Concat(e.Secrets, tokens)
	for _, pair := range e.Variables {
		name, value, _ := strings.Cut(pair, "=")
		if e.isWithheld(name) {
			continue
		}
		holds := func(secret string) bool { return len(secret) >= redact.Shortest && strings.Contains(value, secret) }
		bare := strings.TrimPrefix(strings.TrimSpace(value), "Bot ")
		isKnownToken := len(bare) >= redact.Shortest && slices.Contains(tokens, bare)
		switch {
		case isKnownToken, isTokenOfSameBot(bare, key):
			out = append(out, name+"="+strings.Replace(value, bare, key, 1))
		case !slices.ContainsFunc(secrets, holds):
			out = append(out, pair)
		}
	}
	return out
}

// isTokenOfSameBot reports whether a text is a Discord token of the bot that a key is for. Both begin with the bot's
// id. The supervisor doesn't know a token that the cluster stores, nor one that has been reset since.
func isTokenOfSameBot(text, key string) bool {
	id, _, _ := strings.Cut(text, ".")
	return configfile.IsToken(text) && strings.HasPrefix(key, id+".")
}

// isWithheld reports whether the program doesn't inherit a variable, whatever its value.
func (e *Environment) isWithheld(name string) bool {
	isOfBotnode := strings.HasPrefix(strings.ToUpper(name), "BOTNODE_")
	return isOfBotnode || slices.Contains(serviceVariables, name) || slices.Contains(e.Withheld, name)
}

// Lookup returns the last value that the supervisor has for a variable, or "".
func (e *Environment) Lookup(name string) string {
	for _, pair := range slices.Backward(e.Variables) {
		if value, ok := strings.CutPrefix(pair, name+"="); ok {
			return value
		}
	}
	return ""
}

// prepend returns NAME=value for a variable that is a list, with entry before the supervisor's own entries. The add-on
// has to come first, so that it is loaded before the program's own preloads.
func (e *Environment) prepend(name, entry, separator string) string {
	if own := e.Lookup(name); own != "" {
		entry += separator + own
	}
	return name + "=" + entry
}

// quoteOption quotes a word of NODE_OPTIONS or BUN_OPTIONS.
func quoteOption(word string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(word) + `"`
}
