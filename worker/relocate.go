package worker

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// relocate returns a command line for the place of a release. Where the line has an absolute path into home, the node's
// working directory, and the release has that path too, it gets the release's. `node /srv/bot/bot.js` would otherwise
// go on running the old code.
func (at *Place) relocate(command []string, home string) []string {
	if at.Release == 0 || !filepath.IsAbs(home) || filepath.Dir(home) == home {
		return command
	}
	resolvedHome, err := filepath.EvalSymlinks(home)
	if err != nil {
		return command
	}
	homes := regexp.QuoteMeta(filepath.Clean(home)) + "|" + regexp.QuoteMeta(resolvedHome)
	// A word may be an option with a path, or a whole command line for a shell.
	intoHome, err := regexp.Compile(`(^|[\s="'])(?:` + homes + `)(/[^\s"';&|]*)?($|[\s"';&|])`)
	if err != nil { // the path isn't UTF-8
		return command
	}
	var words []string
	for _, word := range command {
		words = append(words, at.relocateWord(word, intoHome))
	}
	if strings.HasPrefix(words[0], "../") { // a program beside the working directory isn't beside the release
		words[0] = resolvedHome + "/" + words[0]
	}
	return words
}

// relocateWord is relocate for one word. The groups of intoHome are the character before a path, the path's part below
// the working directory, and the character after it.
func (at *Place) relocateWord(word string, intoHome *regexp.Regexp) string {
	m := intoHome.FindStringSubmatchIndex(word)
	if m == nil {
		return word
	}
	start := m[3]
	end := m[6]
	path := word[start:end]
	inRelease := at.Dir + string(intoHome.ExpandString(nil, "$2", word, m))
	if _, err := os.Stat(inRelease); err == nil && !strings.Contains(path, "/..") {
		path = inRelease
	}
	return word[:start] + path + at.relocateWord(word[end:], intoHome)
}
