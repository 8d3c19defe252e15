package start

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/input/envfile"
)

// EnvFile is the file in which most bots keep their token. The node reads nothing else from the file, because the other
// variables belong to the bot.
const EnvFile = ".env"

// usualTokenNames are what bots call their token.
var usualTokenNames = []string{"DISCORD_TOKEN", "DISCORD_BOT_TOKEN", "BOT_TOKEN", "CLIENT_TOKEN", "TOKEN"}

// errNoWorkerToken means that the bot's token is in none of the places where a worker's program would look.
var errNoWorkerToken error = noTokenError{"no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file, " +
	"or put DISCORD_TOKEN=... in ./" + EnvFile}

// WorkerToken looks for the bot's token where the worker's own program would: under a usual name in the environment,
// else in EnvFile, else in a file such as config.json. from says where the token was found. Errors never contain a
// variable's value.
func WorkerToken(e input.Environ) (token, from string, err error) {
	vars := make(map[string]string)
	for _, name := range usualTokenNames {
		if value, _ := e(name); HasTokenForm(value) { // a variable such as TOKEN may be for another service
			vars[name] = value
		}
	}
	if len(vars) > 0 {
		return chooseToken(vars, "the environment")
	}
	file, err := envfile.Read(EnvFile)
	if err != nil {
		return "", "", fmt.Errorf("can't look for the bot token: %w", err)
	}
	entries := file.ByName()
	for name, e := range entries {
		vars[name] = cmp.Or(e.Readings...)
	}
	names := tokenNames(vars)
	if len(names) == 0 {
		return tokenInConfig()
	}
	for _, name := range names {
		// If the libraries differ and one of them reads a token, the other's reading can't be what is meant.
		if e := entries[name]; e.Fault != "" && !HasTokenForm(vars[name]) {
			return "", "", fmt.Errorf("%s in %s, %w", name, EnvFile, e.Err())
		}
	}
	return chooseToken(vars, EnvFile)
}

// chooseToken returns the bot's token among vars. If there are two different tokens it returns an error instead of
// guessing, because one of them may belong to a test bot.
func chooseToken(vars map[string]string, source string) (token, from string, err error) {
	names := tokenNames(vars)
	if len(names) == 0 {
		return "", "", errNoWorkerToken
	}
	for _, name := range names {
		from = name + " in " + source
		next, err := input.CleanToken(vars[name])
		switch {
		case err != nil:
			return "", "", fmt.Errorf("%s: %w", from, err)
		case strings.ContainsAny(next, `$:<"'`):
			return "", "", fmt.Errorf("%s is not a Discord token (values aren't expanded or decrypted): "+
				"correct it, or set BOTNODE_TOKEN", from)
		case next != cmp.Or(token, next):
			return "", "", fmt.Errorf("%s has different tokens in %s: set BOTNODE_TOKEN there to this bot's",
				source, strings.Join(names, " and "))
		}
		token = next
	}
	return token, from, nil
}

// tokenNames returns the variables that are most likely to hold the token.
func tokenNames(vars map[string]string) []string {
	var byForm, byName []string
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		value := vars[name]
		if strings.Trim(value, "\"' \t") == "" {
			continue
		}
		switch {
		case name == "BOTNODE_TOKEN":
			return []string{name}
		case HasTokenForm(value):
			byForm = append(byForm, name)
		case slices.Contains(usualTokenNames, strings.ToUpper(name)):
			byName = append(byName, name)
		}
	}
	if len(byForm) > 0 {
		return byForm
	}
	return byName
}

// HasTokenForm reports whether a value looks like a Discord token.
func HasTokenForm(value string) bool {
	token, _ := input.CleanToken(value) // "" after an error
	return configfile.IsToken(token)
}
