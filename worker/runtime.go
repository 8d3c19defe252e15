package worker

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// CheckRuntime returns why the worker's command couldn't be started in a place: its program is missing, or the
// interpreter that the program's #! line names. It starts nothing, and so can't tell what a script would go on to run.
func (o *Options) CheckRuntime(at *Place) error {
	program, err := at.LookPath(at.relocate(o.commandIn(at), o.Dir)[0])
	if err != nil {
		return err
	}
	interpreter := interpreterOf(program)
	if interpreter == "" {
		return nil
	}
	// The interpreter is looked up in the copy's PATH, which `botnode env` may have changed.
	environment := o.Environment.With(at.Variables)
	inCopy := Place{Dir: at.Dir, Bin: slices.Concat(at.Bin, filepath.SplitList(environment.Lookup("PATH")))}
	if _, err := inCopy.LookPath(interpreter); err != nil {
		return fmt.Errorf("%w; %s needs it", err, filepath.Base(program))
	}
	return nil
}

// LookPath returns the file that a program's name stands for in the place.
func (at *Place) LookPath(name string) (string, error) {
	path := at.find(name)
	if at.Dir != "" && strings.Contains(path, "/") && !filepath.IsAbs(path) {
		path = filepath.Join(at.Dir, path)
	}
	found, err := exec.LookPath(path)
	if err != nil {
		return "", fmt.Errorf("program %q: %w", name, errors.Unwrap(err))
	}
	return found, nil
}

// interpreterOf returns the program that runs a script, by its #! line. It returns "" for any other file, and for a
// line that gives env options or variables.
func interpreterOf(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return "" // a binary may be run without being read
	}
	defer func() { _ = f.Close() }()
	first, _ := bufio.NewReader(io.LimitReader(f, maxScript)).ReadString('\n') // the line may lack its end
	line, isScript := strings.CutPrefix(first, "#!")
	words := strings.Fields(line)
	switch {
	case !isScript || len(words) == 0:
		return ""
	case filepath.Base(words[0]) != "env" || len(words) == 1:
		return words[0]
	case strings.HasPrefix(words[1], "-") || strings.Contains(words[1], "="):
		return ""
	}
	return words[1]
}
