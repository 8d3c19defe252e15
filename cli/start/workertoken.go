package start

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
)

// ConfigFolders are where bots keep a file such as config.json.
var ConfigFolders = []string{".", "config", "src"}

// tokenInConfig looks for a value of the form of a Discord token in the bot's files of settings. If it finds two
// different ones it returns an error instead of guessing, because one of them may belong to a test bot.
func tokenInConfig() (token, from string, err error) {
	var tokens, files []string
	for _, dir := range ConfigFolders {
		names, _ := filepath.Glob(filepath.Join(dir, "*")) // the pattern is well formed
		for _, name := range names {
			if !filekind.Is(filepath.ToSlash(name), filekind.Settings) {
				continue
			}
			if found := configfile.Tokens(name); len(found) > 0 {
				tokens = append(tokens, found...)
				files = append(files, name)
			}
		}
	}
	from = strings.Join(files, " and ")
	switch len(slices.Compact(slices.Clone(tokens))) {
	case 0:
		return "", "", errNoWorkerToken
	case 1:
		return tokens[0], from, nil
	}
	return "", "", fmt.Errorf("there are different tokens in %s: set BOTNODE_TOKEN to this bot's", from)
}

// tokenNamedInConfig returns the field "token" of config.json, whatever its form.
func tokenNamedInConfig() (token, from string, err error) {
	const file = "config.json"
	return chooseToken(map[string]string{"token": gjson.Get(configfile.Text(file), "token").Str}, file)
}
