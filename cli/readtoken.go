package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode"

	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/internal/input/userinput"
	"github.com/botnode/botnode/trust"
)

// maxTokenFile bounds what is read as a token, in bytes.
const maxTokenFile = 4096

// readSecret reads a file that holds one token or key. The errors name the file.
func readSecret(path string) (string, error) {
	path, err := userinput.Home(path) // the path may come from the environment or a file
	if err != nil {
		return "", err
	}
	b, err := textfile.Read(path, maxTokenFile)
	if err != nil {
		return "", err
	}
	secret, err := trimSecret(string(b))
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return secret, nil
}

// quotes are what people and editors put around a token.
var quotes = []string{`""`, "''", "``", "“”", "‘’", "„“"}

// assignment matches the start of a NAME=value line, as in an environment file.
var assignment = regexp.MustCompile(`^(export\s+)?[A-Z0-9_]*(TOKEN|KEY|SECRET)[A-Z0-9_]*=[^=\s]`)

var errEmptyToken = errors.New("the token is empty")

// trimSecret strips the white space and quotes that people copy along with a token or a key.
func trimSecret(text string) (string, error) {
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
		return "", errEmptyToken
	case assignment.MatchString(text):
		return "", errors.New("expected only the token, not NAME=TOKEN")
	}
	return text, nil
}

// cleanToken is trimSecret for a bot's Discord token. The token is never in an error.
func cleanToken(text string) (string, error) {
	token, err := trimSecret(text)
	if err == nil {
		token, err = trimSecret(strings.TrimPrefix(token, "Bot "))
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

// readToken reads a bot's token from a file, "" for a prompt or standard input.
func (a *caller) readToken(ctx context.Context, path string) (string, error) {
	var text string
	var err error
	if path != "" {
		if text, err = readSecret(path); err != nil {
			return "", usagef("--file: %w", err)
		}
	} else if terminal, ok := a.terminalInput(); ok {
		if text, err = a.promptHidden(ctx, terminal, "the bot's token (hidden): "); err != nil {
			return "", err
		}
	} else {
		b, err := textfile.Decode(io.LimitReader(a.stdin, maxTokenFile+1), maxTokenFile)
		if err != nil {
			return "", usagef("standard input %w", err)
		}
		text = string(b)
	}
	token, err := cleanToken(text)
	if err != nil {
		return "", &usageError{err}
	}
	return token, nil
}

// readJoinToken reads the file of --join-token-file, "" for none.
func readJoinToken(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	token, err := readSecret(path)
	if err != nil {
		return "", usagef("--join-token-file: %w", err)
	}
	if _, err := trust.ParseJoinToken(token); err != nil {
		return "", usagef("--join-token-file %s: %w", path, err)
	}
	return token, nil
}
