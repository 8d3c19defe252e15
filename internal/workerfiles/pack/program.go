package pack

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/compiled"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// This file fits a release to the bot's command. None of it is for a release whose install or build may make the
// program on the nodes.

// Program returns the compiled program of the bot's folder that a command starts, or "" if there is none.
func (r *Packed) Program(command []string) (name string, target compiled.Target) {
	if len(command) == 0 || !strings.Contains(command[0], "/") {
		return "", target
	}
	name = path.Clean(command[0])
	isCode := r.Set.Get(name) != nil || fileset.Covers(r.Ignored, name)
	if !isCode || fileset.Covers(slices.Concat(r.Replicated, r.Written), name) {
		return "", target
	}
	// A link may lead to a program of this computer, as the Python of a virtual environment does.
	if info, err := os.Lstat(r.local(name)); err != nil || !info.Mode().IsRegular() {
		return "", target
	}
	target, isCompiled := compiled.TargetOf(r.local(name))
	if !isCompiled {
		return "", target
	}
	return name, target
}

// AddProgram makes the result of Program an executable file of the release. git usually ignores such a file, and it has
// no mode on Windows, or as the artifact of a CI.
func (r *Packed) AddProgram(command []string) error {
	name, _ := r.Program(command)
	if name == "" {
		return nil
	}
	info, err := os.Lstat(r.local(name))
	if err != nil {
		return err
	}
	if r.Set.Get(name) == nil && info.Size() > r.MaxBytes-r.Set.Size() {
		return errs.WithHint(
			fmt.Errorf("with %s, which has %d MiB, the release exceeds the limit of %d MiB",
				name, info.Size()>>20, r.MaxBytes>>20),
			"compile it without debugging information, and name what the bot doesn't need in .gitignore")
	}
	program, err := readFile(r.local(name), name, info, r.Set.Contents(name))
	if err != nil {
		return err
	}
	program.Kind = fileset.Executable
	changes := fileset.Changes{name: program}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		changes[dir] = nil // only an empty folder has an entry
	}
	r.Set = r.Set.With(changes)
	r.Ignored = r.ignoredBeside(name)
	return r.Set.Check()
}

// ignoredBeside returns Ignored without a file. In place of a folder above that file, it has the folder's other paths.
func (r *Packed) ignoredBeside(file string) (ignored []string) {
	for rest := slices.Clone(r.Ignored); len(rest) > 0; rest = rest[1:] {
		name := rest[0]
		if !fileset.Within(file, name) {
			ignored = append(ignored, name)
			continue
		}
		entries, _ := os.ReadDir(r.local(name)) // the file itself has none
		for _, e := range entries {
			if inside := path.Join(name, e.Name()); r.Set.Get(inside) == nil && !r.clusterHas(inside) {
				rest = append(rest, inside)
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(ignored)))
}

// checkProgram refuses a compiled program that Linux wouldn't find, or couldn't run.
func (r *Packed) checkProgram(command []string) error {
	if name, target := r.Program(command); name != "" {
		return target.Check("linux", "")
	}
	first := command[0]
	if name, _ := r.Program([]string{"./" + first}); name == first {
		return errs.WithHint(fmt.Errorf("the servers would look for %s in their PATH", first), "write ./"+first)
	}
	// An install may make a program in a subfolder, such as node_modules.
	if dir, name := path.Split(first); dir == "./" && !exists(r.local(name)) && !fileset.Covers(r.Replicated, name) {
		return errs.WithHint(fmt.Errorf("this folder has no program %s", first),
			"compile it first, for Linux; or have the servers do that with --build COMMAND")
	}
	return nil
}

// CheckCommand refuses a command that runs on the user's computer, but wouldn't in the release on Linux. A compiled
// program has to be in the release by then: see AddProgram.
func (r *Packed) CheckCommand(command []string) error {
	if err := r.checkProgram(command); err != nil {
		return err
	}
	for f := range r.Set.All() {
		for i, word := range command {
			name := path.Clean(word)
			isProgram := i == 0 && strings.Contains(word, "/")
			if isProgram && name == f.Path && f.Kind == fileset.Regular {
				return errs.WithHint(fmt.Errorf("%s isn't executable", name),
					fmt.Sprintf("run `chmod +x %s`, or on Windows `git add --chmod=+x %[1]s`", name))
			}
			isScript := filekind.Is(name, filekind.Source|filekind.Script)
			if isScript && strings.EqualFold(name, f.Path) && r.Set.Get(name) == nil {
				return errs.WithHint(fmt.Errorf("the command has %s, but the file is called %s", name, f.Path),
					"write it as the file is called: on Linux, capital and small letters differ")
			}
		}
	}
	return nil
}
