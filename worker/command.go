package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
)

// Check returns why a command can't be run here, with the cure.
func Check(command []string) error {
	if err := supported(); err != nil {
		return err
	}
	if len(command) == 0 {
		return errors.New("no command given: put it after --, as in -- node bot.js")
	}
	name := command[0]
	if variable, _, ok := strings.Cut(name, "="); ok && !strings.Contains(variable, "/") { // its value may be a secret
		return fmt.Errorf("%s=... is an environment variable, not a command: "+
			"put it before `botnode` on the command line, and the worker inherits it",
			variable)
	}
	_, err := exec.LookPath(name)
	if err == nil {
		return nil
	}
	return fmt.Errorf("can't run %q: %w; %s", name, errors.Unwrap(err), lookPathHint(name, err))
}

// lookPathHint says what to do about a program that exec.LookPath has refused.
func lookPathHint(name string, err error) string {
	info, missing := os.Stat(name)
	switch {
	case missing == nil && !info.IsDir(), errors.Is(err, fs.ErrPermission):
		return "put an interpreter before the file, as in `-- node bot.js`, " +
			"or make the file executable and use its path"
	case strings.Contains(name, " "):
		return "pass the command and its arguments separately, without quotes around the whole line"
	}
	return "install it, or use its full path"
}
