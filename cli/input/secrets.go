package input

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/input/userinput"
)

// MaxKeyFile bounds a file of keys or certificates, in bytes.
const MaxKeyFile = 1 << 20

// MaxTokenFile bounds what is read as a token, in bytes.
const MaxTokenFile = 4096

// ReadSecret reads a file that holds one token or key. The errors name the file.
func ReadSecret(path string) (string, error) {
	path, err := userinput.Home(path) // the path may come from the environment or a file
	if err != nil {
		return "", err
	}
	b, err := textfile.Read(path, MaxTokenFile)
	if err != nil {
		return "", err
	}
	secret, err := TrimSecret(string(b))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return secret, nil
}

// quotes are what people and editors put around a token.
var quotes = []string{`""`, "''", "``", "“”", "‘’", "„“"}

// assignment matches the start of a NAME=value line, as in an environment file.
var assignment = regexp.MustCompile(`^(export\s+)?[A-Z0-9_]*(TOKEN|KEY|SECRET)[A-Z0-9_]*=[^=\s]`)

// ErrEmptyToken is the error for a token that has only white space or quotes.
var ErrEmptyToken = errors.New("the token is empty")

// TrimSecret strips the white space and quotes that people copy along with a token or a key.
func TrimSecret(text string) (string, error) {
	text = strings.TrimSpace(text)
	for _, pair := range quotes {
		open := string([]rune(pair)[0])
		end := string([]rune(pair)[1])
		if inner, ok := strings.CutPrefix(text, open); ok && strings.HasSuffix(inner, end) {
			text = strings.TrimSpace(strings.TrimSuffix(inner, end))
			break
		}
	}
	switch {
	case text == "":
		return "", ErrEmptyToken
	case assignment.MatchString(text):
		return "", errors.New("expected only the token, not NAME=TOKEN")
	}
	return text, nil
}

// CleanToken is TrimSecret for a bot's Discord token. The token is never in an error.
func CleanToken(text string) (string, error) {
	token, err := TrimSecret(text)
	if err == nil {
		token, err = TrimSecret(strings.TrimPrefix(token, "Bot "))
	}
	switch {
	case err != nil:
		return "", err
	case strings.ContainsFunc(token, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }):
		return "", errors.New("the token contains whitespace or a control character")
	case strings.ContainsFunc(token, func(r rune) bool { return r > unicode.MaxASCII }):
		return "", errors.New("the token contains a non-ASCII character: copy it again")
	}
	return token, nil
}

// ClientKeyVariable holds the key of `botnode run`, which has no flag.
const ClientKeyVariable = "BOTNODE_CLIENT_KEY"

// ErrNoToken means that no token is configured for the bot.
var ErrNoToken = errors.New("no bot token: set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file; " +
	"./.env is read only for a bot's command after --")

// TokenVar is the variable for the token of one bot: BOTNODE_TOKEN_ and its name
// in capitals, with _ for what can't be in a variable's name.
func TokenVar(bot string) string {
	return "BOTNODE_TOKEN_" + strings.Map(func(r rune) rune {
		isLetter := r >= 'A' && r <= 'Z'
		isDigit := r >= '0' && r <= '9'
		if isLetter || isDigit {
			return r
		}
		return '_'
	}, strings.ToUpper(bot))
}
