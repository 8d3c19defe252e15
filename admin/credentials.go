package admin

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
)

// credentialKind is a kind of secret that the cluster shows once, keeping only its name and hash.
type credentialKind struct {
	kind string // its name in error messages
	noun string // last word of kind
}

var (
	adminTokens = credentialKind{"admin token", "token"}
	clientKeys  = credentialKind{"client key", "key"}
	joinTokens  = credentialKind{"join token", "token"}
)

// command returns the CLI command that manages this kind of secret.
func (c credentialKind) command() string { return "botnode " + strings.ReplaceAll(c.kind, " ", "-") }

// taken returns the error for a name that is already in use.
func (c credentialKind) taken(name string) error {
	return errs.WithHint(fmt.Errorf("%w: %s with that name already exists", errs.ErrConflict, article(c.kind)),
		"run `"+c.command()+" revoke "+name+"` first, or choose another name")
}

func (c credentialKind) unknown(name string) error {
	return errs.WithHint(fmt.Errorf("%w: %s %q", errs.ErrNotFound, c.kind, name),
		"`"+c.command()+" list` shows the "+c.noun+"s")
}

func article(noun string) string {
	if strings.HasPrefix(noun, "a") {
		return "an " + noun
	}
	return "a " + noun
}

// change catches up with everything committed so far, then builds a command from the state and proposes it.
func (q *request) change(build func(*fsm.State) (fsm.Command, error)) (fsm.Result, error) {
	ctx, cancel := q.command()
	defer cancel()
	if err := q.state.Sync(ctx); err != nil {
		return fsm.Result{}, err
	}
	return q.state.Change(ctx, build)
}

// revoke revokes the named secret. drop builds the command from the state, and reports whether the secret exists.
func (q *request) revoke(c credentialKind, name string, drop func(*fsm.State) (fsm.Command, bool)) error {
	res, err := q.change(func(st *fsm.State) (fsm.Command, error) {
		cmd, known := drop(st)
		if !known {
			return nil, c.unknown(name)
		}
		return cmd, nil
	})
	if err == nil && res.Code == fsm.Old {
		return c.unknown(name)
	}
	return err
}

// checkName accepts only names that are safe in a path, a log and a table.
func checkName(name, of string) error {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	if strings.Trim(name, plain) != "" || name == "" || name == "." || name == ".." ||
		len(name) > fsm.MaxClientKeyName {
		return errs.WithHint(fmt.Errorf("%w: invalid name %q for %s", errs.ErrBadRequest, name, of),
			fmt.Sprintf("use 1 to %d of the characters a-z, A-Z, 0-9, -, _ and .", fsm.MaxClientKeyName))
	}
	return nil
}
