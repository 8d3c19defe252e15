package worker

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

const byteOrderMark = "\uFEFF"

var (
	// shellWord matches the words of a command line, and what separates its commands.
	shellWord = regexp.MustCompile(`[;&|\n]|[^\s;&|"']+`)
	// startsProgram and startsShellScript are the words that a program follows, or a file that a shell reads.
	startsProgram     = []string{"", ";", "&", "|", "\n", "-c", "exec"}
	startsShellScript = []string{"sh", "bash", "dash", "source", "."}
	packageManagers   = []string{"npm", "pnpm", "yarn", "bun"}
)

// scriptFault says which script of a failed command can't run because of how it was saved, or returns "". The errors
// that such a script causes mislead: "not found", for a program that is there.
func scriptFault(cmd *exec.Cmd) string {
	if fault := faultOfFile(cmd.Dir, cmd.Path, false); fault != "" {
		return fault
	}
	line := strings.Join(cmd.Args, " ")
	previous := ""
	for _, word := range shellWord.FindAllString(line+";"+packageScripts(cmd.Dir, line), -1) {
		isForShell := slices.Contains(startsShellScript, filepath.Base(previous)) && previous != ""
		isRun := slices.Contains(startsProgram, previous) && strings.Contains(word, "/")
		if isForShell || isRun || filepath.Ext(word) == ".sh" {
			if fault := faultOfFile(cmd.Dir, word, !isRun); fault != "" {
				return fault
			}
		}
		previous = word
	}
	return ""
}

// packageScripts returns the scripts of package.json that a command line runs through a package manager.
func packageScripts(dir, line string) string {
	words := shellWord.FindAllString(line, -1)
	if !slices.ContainsFunc(words, func(w string) bool { return slices.Contains(packageManagers, filepath.Base(w)) }) {
		return ""
	}
	if slices.Contains(words, "ci") || slices.Contains(words, "install") {
		words = append(words, "install", "prepare")
	}
	manifest := strings.TrimPrefix(readScript(dir, "package.json"), byteOrderMark)
	scripts := gjson.Get(manifest, "scripts").Map()
	var lines []string
	for _, name := range words {
		lines = append(lines, scripts["pre"+name].Str, scripts[name].Str, scripts["post"+name].Str)
	}
	return strings.Join(lines, ";")
}

// faultOfFile says why a file can't be run, or returns "". A shell minds the end of each line of a file, and the kernel
// only that of a first line which names the interpreter.
func faultOfFile(dir, name string, isForShell bool) string {
	text := readScript(dir, name)
	shown := filepath.Base(name)
	if strings.HasPrefix(text, byteOrderMark+"#!") {
		return shown + " begins with a byte-order mark, which hides its #! line: save it as UTF-8 without one"
	}
	first, _, _ := strings.Cut(text, "\n")
	isScript := isForShell || strings.HasPrefix(text, "#!") || filepath.Ext(name) == ".sh"
	if isScript && strings.HasSuffix(first, "\r") {
		return shown + " has the line endings of Windows (CR LF), with which it can't run here: save it with LF"
	}
	return ""
}

// readScript returns the text of a small file, or "".
func readScript(dir, name string) string {
	if !filepath.IsAbs(name) {
		name = filepath.Join(dir, name)
	}
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > maxScript {
		return ""
	}
	text, _ := os.ReadFile(name) // a file that can't be read explains nothing
	return string(text)
}
