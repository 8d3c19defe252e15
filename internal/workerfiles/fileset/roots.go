package fileset

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Roots returns the paths of all lists in order, without those that another of the paths covers.
func Roots(lists ...[]string) (roots []string) {
	all := slices.Concat(lists...)
	slices.Sort(all) // a path now comes after those that cover it
	isRoot := map[string]bool{}
	for _, name := range all {
		if !hasRoot(name, isRoot) {
			isRoot[name] = true
			roots = append(roots, name)
		}
	}
	return roots
}

// hasRoot is Covers for many roots.
func hasRoot(name string, isRoot map[string]bool) bool {
	for _, suffix := range Journals("") {
		if isRoot[strings.TrimSuffix(name, suffix)] {
			return true
		}
	}
	for end := len(name); end > 0; end = strings.LastIndexByte(name[:end], '/') {
		if isRoot[name[:end]] {
			return true
		}
	}
	return false
}

// Paths returns the paths of the set's files and folders, in order.
func (s Set) Paths() (paths []string) {
	for f := range s.All() {
		paths = append(paths, f.Path)
	}
	return paths
}

// Uncovered returns those of the paths that the roots don't cover.
func Uncovered(roots, paths []string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(name string) bool { return Covers(roots, name) })
}

// Overlaps reports whether one of the roots covers a path, or is below it.
func Overlaps(roots []string, name string) bool {
	return Covers(roots, name) || slices.ContainsFunc(roots, func(root string) bool { return Within(root, name) })
}

// HasWildcard reports whether a path has a character that is far likelier to be meant as a pattern than as a name.
func HasWildcard(name string) bool { return strings.ContainsAny(name, "*?") }

// PatternError returns the error for a pattern that was given in place of a path. command is what takes the path.
func PatternError(command, pattern string) error {
	const why = "%q is a pattern, but only files and folders can be replicated: "
	dir := path.Dir(pattern)
	for strings.ContainsAny(dir, "*?[") {
		dir = path.Dir(dir)
	}
	if dir == "." {
		return fmt.Errorf(why+"name each file, as in `%s bot.db`", pattern, command)
	}
	return fmt.Errorf(why+"name the folder, with `%s %s`, or each file", pattern, command, dir)
}
