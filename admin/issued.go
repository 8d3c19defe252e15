package admin

import (
	"fmt"
	"strings"

	"github.com/botnode/botnode/fsm"
)

// issued is a kind of secret that the cluster shows once, keeping only its name and hash.
type issued struct {
	kind string // its name in error messages
	noun string // last word of kind
}

var (
	adminTokens = issued{"admin token", "token"}
	clientKeys  = issued{"client key", "key"}
	joinTokens  = issued{"join token", "token"}
)

// command returns the CLI command that manages this kind of secret.
func (i issued) command() string { return "botnode " + strings.ReplaceAll(i.kind, " ", "-") }

// taken returns the error for a name that is already in use.
func (i issued) taken(name string) error {
	return WithHint(fmt.Errorf("%w: there is %s of that name; revoke it first", ErrConflict, article(i.kind)),
		"`"+i.command()+" revoke "+name+"` first, or choose another name")
}

func (i issued) unknown(name string) error {
	return WithHint(fmt.Errorf("%w: %s %q", ErrNotFound, i.kind, name), "`"+i.command()+" list` shows the "+i.noun+"s")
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
func (q *request) revoke(i issued, name string, drop func(*fsm.State) (fsm.Command, bool)) error {
	res, err := q.change(func(st *fsm.State) (fsm.Command, error) {
		cmd, known := drop(st)
		if !known {
			return nil, i.unknown(name)
		}
		return cmd, nil
	})
	if err == nil && res.Code == fsm.Old {
		return i.unknown(name)
	}
	return err
}

// checkName accepts only names that are safe in a path, a log and a table.
func checkName(name, of string) error {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."
	if strings.Trim(name, plain) != "" || name == "" || name == "." || name == ".." || len(name) > fsm.MaxClientKeyName {
		return WithHint(fmt.Errorf("%w: %q can't be the name of %s", ErrBadRequest, name, of),
			fmt.Sprintf("a name has 1 to %d of the characters a-z, A-Z, 0-9, -, _ and .", fsm.MaxClientKeyName))
	}
	return nil
}
