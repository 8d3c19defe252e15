package input

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/cli/terminal"
	"github.com/botnode/botnode/internal/operator/errs"
)

// Environ reads a variable of the environment.
type Environ func(name string) (value string, ok bool)

// Fill sets the unset flags of the given scopes from the environment.
func (e Environ) Fill(fs *pflag.FlagSet, scopes ...Scope) error {
	for _, d := range InScope(scopes...) {
		text, ok := e(d.Env())
		if !ok || text == "" || fs.Changed(d.Name) {
			continue
		}
		if err := fs.Set(d.Name, text); err != nil {
			return terminal.Usagef("%s: %w", d.Env(), err)
		}
	}
	return nil
}

// DataDir returns named, or the default data directory if named is "".
func (e Environ) DataDir(named string) string {
	if named != "" {
		return named
	}
	if dir, ok := e("STATE_DIRECTORY"); ok && dir != "" {
		first, _, _ := strings.Cut(dir, ":") // systemd lists all of a unit's directories
		return first
	}
	return "botnode-data"
}

// AdminToken finds the admin API's token, "" for none.
func (e Environ) AdminToken() (string, error) {
	if v, ok := e("BOTNODE_ADMIN_TOKEN"); ok && v != "" {
		token, err := TrimSecret(v)
		if err != nil {
			return "", terminal.Usagef("BOTNODE_ADMIN_TOKEN: %w", err)
		}
		return token, nil
	}
	path, ok := e("BOTNODE_ADMIN_TOKEN_FILE")
	if !ok || path == "" {
		return "", nil
	}
	token, err := ReadSecret(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", errs.WithHint(terminal.Usagef("BOTNODE_ADMIN_TOKEN_FILE: %w", err),
			"copy the token file to this machine, "+
				"or unset BOTNODE_ADMIN_TOKEN_FILE if the cluster has no admin token yet")
	case err != nil:
		return "", terminal.Usagef("BOTNODE_ADMIN_TOKEN_FILE: %w", err)
	}
	return token, nil
}

// BotToken reads the bot's token from a file, or else from the first of the variables that is set.
func (e Environ) BotToken(file string, vars ...string) (string, error) {
	if file != "" {
		text, err := ReadSecret(file)
		if err != nil {
			return "", fmt.Errorf("token file: %w", err)
		}
		token, err := CleanToken(text)
		if err != nil {
			return "", fmt.Errorf("token file %s: %w", file, err)
		}
		return token, nil
	}
	for _, name := range vars {
		if v, ok := e(name); ok && strings.TrimSpace(v) != "" {
			token, err := CleanToken(v)
			if err != nil {
				return "", fmt.Errorf("%s: %w", name, err)
			}
			return token, nil
		}
	}
	return "", ErrNoToken
}
