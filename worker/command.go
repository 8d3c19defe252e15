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

// ErrNotRunnable is the error of Check for a program that is missing or not executable. A node that accepts deploys may
// start all the same, since a release (a deployed version of the bot's code) may bring the program.
var ErrNotRunnable = errors.New("can't run")

// Check returns why the worker's command can't be run on this machine, with advice on what to change.
func Check(command []string) error {
	if err := supported(); err != nil {
		return err
	}
	if len(command) == 0 {
		return errors.New("no command given: put it after --, as in -- node bot.js")
	}
	name := command[0]
	if variable, _, ok := strings.Cut(name, "="); ok && !strings.Contains(variable, "/") {
		// The message leaves out the variable's value, which may be a secret.
		return fmt.Errorf("%s=... is an environment variable, not a command: "+
			"put it before `botnode` on the command line, and the worker inherits it",
			variable)
	}
	_, err := exec.LookPath(name)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w %q: %w; %s", ErrNotRunnable, name, errors.Unwrap(err), lookPathHint(name, err))
}

// lookPathHint says what to do about a program that exec.LookPath has refused.
func lookPathHint(name string, err error) string {
	info, statErr := os.Stat(name)
	isFile := statErr == nil && !info.IsDir()
	switch {
	case isFile, errors.Is(err, fs.ErrPermission):
		return "put an interpreter before the file, as in `-- node bot.js`, " +
			"or make the file executable and use its path"
	case strings.Contains(name, " "):
		return "pass the command and its arguments separately, without quotes around the whole line"
	}
	return "install it, or use its full path"
}

// WorkingDir returns the working directory by the path through which it was entered, with its symbolic links
// unresolved. Only the variable PWD has that path, and it is valid only until one of the links is pointed elsewhere.
// WorkingDir returns "" if this user can't enter the directory by its path, as after sudo.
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

// commandIn returns the worker's command for a place: that of the place's release, or else the supervisor's own.
func (o *Options) commandIn(at *Place) []string {
	if len(at.Command) > 0 {
		return at.Command
	}
	return o.Command
}

// command returns the command that starts a copy of the worker's program, or an exec, in a place. It reaches its node
// at url, and authenticates there with key.
func (s *Supervisor) command(words []string, at *Place, url, key string) *exec.Cmd {
	words = at.relocate(words, s.o.Dir)
	cmd := exec.Command(at.find(words[0]), words[1:]...)
	environment := s.o.Environment.With(at.Variables)
	cmd.Env = environment.of(s.addons.dir, url, key)
	at.enter(cmd, &environment)
	return cmd
}

// enter gives a command the place's working directory, variables and PATH.
func (at *Place) enter(cmd *exec.Cmd, e *Environment) {
	cmd.Dir = at.Dir
	cmd.Env = append(cmd.Env, at.Env...)
	if at.Dir != "" {
		cmd.Env = append(cmd.Env, "PWD="+at.Dir)
	}
	if separator := string(filepath.ListSeparator); len(at.Bin) > 0 {
		cmd.Env = append(cmd.Env, e.prepend("PATH", strings.Join(at.Bin, separator), separator))
	}
}

// find returns the path of a program if one of the place's Bin folders has it. Otherwise it returns the name unchanged.
func (at *Place) find(name string) string {
	for _, dir := range at.Bin {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil && !strings.Contains(name, "/") {
			return path
		}
	}
	return name
}
