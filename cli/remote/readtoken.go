package remote

import (
	"context"
	"io"

	"github.com/botnode/botnode/cli/input"
	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/input/textfile"
	"github.com/botnode/botnode/trust"
)

// ReadToken reads a bot's token from a file, "" for a prompt or standard input.
func (a *Caller) ReadToken(ctx context.Context, path string) (string, error) {
	var text string
	var err error
	if path != "" {
		if text, err = input.ReadSecret(path); err != nil {
			return "", terminal.Usagef("--file: %w", err)
		}
	} else if fd, ok := a.TerminalInput(); ok {
		if text, err = a.PromptHidden(ctx, fd, "the bot's token (hidden): "); err != nil {
			return "", err
		}
	} else {
		b, err := textfile.Decode(io.LimitReader(a.Stdin, input.MaxTokenFile+1), input.MaxTokenFile)
		if err != nil {
			return "", terminal.Usagef("standard input %w", err)
		}
		text = string(b)
	}
	token, err := input.CleanToken(text)
	if err != nil {
		return "", &terminal.UsageError{Err: err}
	}
	return token, nil
}

// ReadJoinToken reads the file of --join-token-file, "" for none.
func ReadJoinToken(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	token, err := input.ReadSecret(path)
	if err != nil {
		return "", terminal.Usagef("--join-token-file: %w", err)
	}
	if _, err := trust.ParseJoinToken(token); err != nil {
		return "", terminal.Usagef("--join-token-file %s: %w", path, err)
	}
	return token, nil
}
