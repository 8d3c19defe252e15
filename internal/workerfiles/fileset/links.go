package fileset

import (
	"fmt"
	"strings"
)

// CheckLinks refuses the symbolic links that may lead out of a set. The set must have passed Check.
//
// A link's target may have ".." only at its beginning, where the path passes real folders. After a name, ".." could
// lead anywhere, because that name may be a link, or become one during an install. With this rule, no chain of links
// leaves the set either.
func (s Set) CheckLinks() error {
	for _, f := range s.files {
		if f.Kind != Link {
			continue
		}
		if f.size > maxPath || !staysInside(string(f.Bytes()), strings.Count(f.Path, "/")) {
			return fmt.Errorf("the link %q may lead outside the bot's folder: "+
				"give it the shortest relative path to a file inside, or name it in .gitignore", f.Path)
		}
	}
	return nil
}

// staysInside reports whether a link's target keeps that rule. depth is the number of folders above the link.
func staysInside(target string, depth int) bool {
	if target == "" || target[0] == '/' || strings.ContainsRune(target, 0) {
		return false
	}
	for name := range strings.SplitSeq(target, "/") {
		switch name {
		case "", ".":
		case "..":
			if depth == 0 {
				return false
			}
			depth--
		default:
			depth = 0 // no ".." may follow a name
		}
	}
	return true
}
