package fileset

import (
	"fmt"
	"strings"
)

// CheckLinks refuses links that may lead out of a set that has passed Check.
//
// A target may climb only at its beginning, where it passes real folders. After a name, which may be a link now or
// become one at an install, ".." could lead anywhere. So no chain of links leaves the set either.
func (s Set) CheckLinks() error {
	for _, f := range s.files {
		if f.Kind == Link && (f.size > maxPath || !staysInside(string(f.Bytes()), strings.Count(f.Path, "/"))) {
			return fmt.Errorf("the link %q may lead outside the bot's folder: "+
				"give it the shortest relative path to a file inside, or name it in .gitignore", f.Path)
		}
	}
	return nil
}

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
			depth = 0
		}
	}
	return true
}
