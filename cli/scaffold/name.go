package scaffold

import (
	"regexp"
	"slices"
	"strings"
)

// maxName is the maximum length of a DNS label. Container platforms use a program's name as such a label.
const maxName = 63

// validName matches the names that are valid for a module, a program and a container image alike.
var validName = regexp.MustCompile(`^[a-z][a-z0-9]*([-_][a-z0-9]+)*$`)

// goNames can't name a module: they are packages of the standard library, or patterns of the go command.
var goNames = strings.Fields(`all bufio builtin bytes cmd cmp context crypto embed encoding errors expvar flag fmt go
	hash html image io iter log main maps math mime net os path plugin reflect regexp runtime slices sort std strconv
	strings structs sync syscall testing time tool toolchain unicode unique unsafe weak work`)

func checkName(name string) error {
	switch {
	case len(name) > maxName || !validName.MatchString(name):
		return usagef("invalid name %.70q: use up to %d lowercase letters and digits, beginning with a letter, "+
			"with - or _ between words", name, maxName)
	case slices.Contains(goNames, name):
		return usagef("invalid name %q: Go reserves it; try %sbot", name, name)
	}
	return nil
}
