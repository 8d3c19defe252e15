package releases

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/workerfiles/compiled"
	"github.com/botnode/botnode/internal/workerfiles/filekind"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
)

// errCommand quotes no word of the command, because any token may read why an install has failed, and a word may be a
// secret by mistake. The install's output has the word.
var errCommand = errors.New("the bot's command names a file that is missing; correct `command` in " +
	"botnode-project.yaml, which is a list of words, or deploy that file")

// checkCommand fails if the command that a release brings is sure not to start in the release's finished folder. So the
// bot isn't stopped for it. The status reports on a node's own command instead, since no deploy can mend that.
func (x *install) checkCommand() error {
	command := x.release.Command
	if len(command) == 0 {
		return nil
	}
	at := worker.Place{Release: x.release.Number}
	enter(&at, x.dir)
	err := x.worker.CheckRuntime(&at)
	if x.mayComeAtStart(command[0]) {
		err = nil
	}
	if script := scriptOf(command); err == nil && script != "" && !x.has(script) && !x.mayComeAtStart(script) {
		err = fmt.Errorf("can't open file '%s'", script)
	}
	if err == nil {
		return nil
	}
	x.progress.print(x.worker.Hide(err.Error()))
	return errCommand
}

// checkProgram fails if the bot's command starts a compiled program of the release that this machine can't run. Its
// start would only say "exec format error", or that the file doesn't exist.
func (x *install) checkProgram() error {
	first := x.worker.Command[0]
	name, isInside := withinHome(x.project.home, first)
	if !isInside || !strings.Contains(first, "/") {
		return nil
	}
	target, isCompiled := compiled.TargetOf(filepath.Join(x.dir, name))
	if !isCompiled {
		return nil
	}
	if err := target.Check(runtime.GOOS, runtime.GOARCH); err != nil {
		return fmt.Errorf("%w; %s", err, errs.Hint(err)) // only the text reaches the operator
	}
	if filepath.IsAbs(target.Loader) && !exists(target.Loader) {
		return fmt.Errorf("the bot's program needs the C library of %q, which the server lacks; "+
			"link it statically, in Go with `CGO_ENABLED=0 go build`", target.Loader)
	}
	return nil
}

// has reports whether a path of the bot's command leads to a file.
func (x *install) has(name string) bool {
	inside, isInside := withinHome(x.project.home, name)
	if isInside && exists(filepath.Join(x.dir, inside)) {
		return true
	}
	if filepath.IsAbs(name) {
		return exists(name)
	}
	return exists(filepath.Join(x.dir, name))
}

// mayComeAtStart reports whether a word of the bot's command may name a file that the install can't see: the word has a
// placeholder, or names one of the bot's own files, which are moved into the release at each start.
func (x *install) mayComeAtStart(word string) bool {
	if strings.Contains(word, "{") {
		return true
	}
	name, isInside := withinHome(x.project.home, word)
	isAtHome := !filekind.Is(name, filekind.Source) && exists(filepath.Join(x.project.home, name))
	return isInside && (isAtHome || fileset.Covers(x.bot.replicated, name))
}

// scriptOf returns the file that a command has Node.js, Python or a shell run, or "" if that isn't certain. A word that
// follows an option may be the option's value, unless it is the last one.
func scriptOf(command []string) string {
	program := path.Base(command[0])
	if !pythonName.MatchString(program) && !slices.Contains([]string{"node", "nodejs", "sh", "bash"}, program) {
		return ""
	}
	arguments := command[1:]
	i := slices.IndexFunc(arguments, func(word string) bool { return !strings.HasPrefix(word, "-") })
	if i < 0 || (i > 0 && i < len(arguments)-1) {
		return ""
	}
	word := arguments[i]
	if plainWord.MatchString(word) && (filekind.Is(word, filekind.Source) || path.Ext(word) == ".sh") {
		return word
	}
	return ""
}
