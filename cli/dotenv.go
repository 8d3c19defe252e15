package cli

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/envfile"
)

// envFile is where most bots keep their token. The node takes nothing else from it: it is the bot's file.
const envFile = ".env"

var (
	// usualTokenNames are what bots call their token.
	usualTokenNames = []string{"DISCORD_TOKEN", "DISCORD_BOT_TOKEN", "BOT_TOKEN", "CLIENT_TOKEN", "TOKEN"}
	// tokenForm matches Discord's tokens. The first part is a decimal id in base64, which no JWT begins with.
	tokenForm = regexp.MustCompile(`^[MNO][\w-]{22,27}\.[\w-]{6,7}\.[\w-]{27,}$`)
)

// workerToken finds the token where a worker itself would: under a usual name in the environment, or else in envFile.
// It also says where that is. Errors never contain a value.
func (e environ) workerToken() (token, from string, err error) {
	vars := make(map[string]string)
	for _, name := range usualTokenNames {
		if value, _ := e(name); hasTokenForm(value) { // a shell's TOKEN may be anybody's
			vars[name] = value
		}
	}
	if len(vars) > 0 {
		return chooseToken(vars, "the environment")
	}
	if vars, err = envfile.Read(envFile); err != nil {
		return "", "", fmt.Errorf("can't look for the bot token: %w", err)
	}
	return chooseToken(vars, envFile)
}

// chooseToken returns the only token among variables. It doesn't guess between two: one may be a test bot's.
func chooseToken(vars map[string]string, source string) (token, from string, err error) {
	names := tokenNames(vars)
	if len(names) == 0 {
		return "", "", noTokenError{"no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file, " +
			"or put DISCORD_TOKEN=... in ./" + envFile}
	}
	for _, name := range names {
		from = name + " in " + source
		next, err := cleanToken(vars[name])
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
		switch value := vars[name]; {
		case strings.Trim(value, "\"' \t") == "":
		case name == "BOTNODE_TOKEN":
			return []string{name}
		case hasTokenForm(value):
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

func hasTokenForm(value string) bool {
	token, _ := cleanToken(value) // "" after an error
	return tokenForm.MatchString(token)
}
