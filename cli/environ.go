package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/pflag"

	"github.com/botnode/botnode/internal/operator/errs"
)

// environ reads a variable of the environment.
type environ func(name string) (value string, ok bool)

// fill sets the unset flags of the given scopes from the environment.
func (e environ) fill(fs *pflag.FlagSet, scopes ...scope) error {
	for _, d := range flags(scopes...) {
		text, ok := e(d.env())
		if !ok || text == "" || fs.Changed(d.name) {
			continue
		}
		if err := fs.Set(d.name, text); err != nil {
			return usagef("%s: %w", d.env(), err)
		}
	}
	return nil
}

// dataDir returns named, or the default data directory if named is "".
func (e environ) dataDir(named string) string {
	if named != "" {
		return named
	}
	if dir, ok := e("STATE_DIRECTORY"); ok && dir != "" {
		first, _, _ := strings.Cut(dir, ":") // systemd lists all of a unit's directories
		return first
	}
	return "botnode-data"
}

// adminToken finds the admin API's token, "" for none.
func (e environ) adminToken() (string, error) {
	if v, ok := e("BOTNODE_ADMIN_TOKEN"); ok && v != "" {
		token, err := trimSecret(v)
		if err != nil {
			return "", usagef("BOTNODE_ADMIN_TOKEN: %w", err)
		}
		return token, nil
	}
	path, ok := e("BOTNODE_ADMIN_TOKEN_FILE")
	if !ok || path == "" {
		return "", nil
	}
	token, err := readSecret(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", errs.WithHint(usagef("BOTNODE_ADMIN_TOKEN_FILE: %w", err),
			"copy the token file to this machine, "+
				"or unset BOTNODE_ADMIN_TOKEN_FILE if the cluster has no admin token yet")
	case err != nil:
		return "", usagef("BOTNODE_ADMIN_TOKEN_FILE: %w", err)
	}
	return token, nil
}

func (e environ) botToken(file string, vars ...string) (string, error) {
	if file != "" {
		text, err := readSecret(file)
		if err != nil {
			return "", fmt.Errorf("token file: %w", err)
		}
		token, err := cleanToken(text)
		if err != nil {
			return "", fmt.Errorf("token file %s: %w", file, err)
		}
		return token, nil
	}
	for _, name := range vars {
		if v, ok := e(name); ok && strings.TrimSpace(v) != "" {
			token, err := cleanToken(v)
			if err != nil {
				return "", fmt.Errorf("%s: %w", name, err)
			}
			return token, nil
		}
	}
	return "", errNoToken
}
