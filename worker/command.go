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
		return errors.New("no command is given: put it after --, as in -- node bot.js")
	}
	name := command[0]
	if variable, _, ok := strings.Cut(name, "="); ok && !strings.Contains(variable, "/") { // its value may be a secret
		return fmt.Errorf("%s=... is no program: set it before botnode, and the program inherits it", variable)
	}
	_, err := exec.LookPath(name)
	if err == nil {
		return nil
	}
	return fmt.Errorf("can't run %q: %w; %s", name, errors.Unwrap(err), cure(name, err))
}

// cure says what to do about a program that exec.LookPath has refused.
func cure(name string, err error) string {
	info, missing := os.Stat(name)
	switch {
	case missing == nil && !info.IsDir(), errors.Is(err, fs.ErrPermission):
		return "name its interpreter first, as in -- node bot.js, or make it executable and give its path"
	case strings.Contains(name, " "):
		return "give the program and each argument as a word of its own, without quotes around them all"
	}
	return "install it, or give its whole path"
}
