//go:build !linux

package execs

import (
	"errors"
	"os"

	"github.com/botnode/botnode/admin/api"
)

// openTerminal fails, so that the command gets pipes.
func openTerminal() (ours, theirs *os.File, err error) { return nil, nil, errors.ErrUnsupported }

func resize(*os.File, api.TerminalSize) {}
