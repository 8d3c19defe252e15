package survey

import (
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/botnode/botnode/worker"
)

// notStateRules returns the patterns of worker/addon/notstate.txt, by their kind of rule. That file lists the names of
// the files and folders that never hold a bot's state, and explains the kinds. The add-ons read the same file.
var notStateRules = sync.OnceValue(func() map[string][]string {
	rules := make(map[string][]string)
	for line := range strings.Lines(worker.NotStateRules()) {
		words := strings.Fields(line)
		if len(words) > 0 && !strings.HasPrefix(line, "#") {
			kind := words[0]
			rules[kind] = append(rules[kind], words[1:]...)
		}
	}
	return rules
})

// matchesRule reports whether the name of a file or a folder matches any pattern of one kind of rule.
func matchesRule(kind, name string) bool {
	name = strings.Map(digitToZero, strings.ToLower(name))
	return slices.ContainsFunc(notStateRules()[kind], func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // the patterns are valid
		return matches
	})
}

// digitToZero prepares a name for the patterns, in which 0 stands for any digit.
func digitToZero(r rune) rune {
	if r >= '0' && r <= '9' {
		return '0'
	}
	return r
}

// IsDependency reports whether a folder with this name is filled by a package manager or a compiler.
func IsDependency(folderName string) bool {
	return matchesRule("dependencies", folderName) || folderName == ".venv"
}

// IsForeignFolder reports whether a folder with this name has neither the bot's code nor its state.
func IsForeignFolder(folderName string) bool {
	if IsDependency(folderName) {
		return true
	}
	return matchesRule("foreign", folderName) && !matchesRule("not-foreign", folderName)
}

// mayBeState reports whether a file may hold the bot's state, judging only by its path within the bot's folder.
func mayBeState(name string) bool {
	folders, file := path.Split(name)
	for folderName := range strings.SplitSeq(folders, "/") {
		if IsForeignFolder(folderName) || matchesRule("scratch", folderName) {
			return false
		}
	}
	return !matchesRule("file", file)
}
