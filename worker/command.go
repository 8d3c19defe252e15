package worker

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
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

// WorkingDir returns the working directory with the links through which it was entered. Only PWD tells those, and only
// until one of them changes. It returns "" if this user can't enter the directory by its path, as after sudo.
func WorkingDir() string {
	dir, err := os.Getwd()
	if err != nil {
		return ""
	}
	if _, err := os.Stat(dir + "/."); err != nil {
		return ""
	}
	return dir
}

// command returns the command of a copy, in the directory to which Options.Dir leads now. PWD has no links, so that a
// copy stays in its release when the next one is deployed.
func (s *Supervisor) command(url, key string) (*exec.Cmd, error) {
	cmd := exec.Command(s.o.Command[0], s.o.Command[1:]...)
	cmd.Env = s.o.Environment.of(s.addons.dir, url, key)
	if s.o.Dir == "" {
		return cmd, nil
	}
	var err error
	if cmd.Dir, err = filepath.EvalSymlinks(s.o.Dir); err != nil {
		return nil, fmt.Errorf("working directory: %w; if deploys repoint a link, set botnode's PWD to it", err)
	}
	cmd.Env = append(cmd.Env, "PWD="+cmd.Dir)
	return cmd, nil
}
