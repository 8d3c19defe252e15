package botnode

import (
	"regexp"
	"runtime/debug"
)

// Version is the version of the library, and of the stock binary. `botnode version` adds the commit.
const Version = "0.6.0"

// module is this library's path, and the stock binary's.
const module = "github.com/botnode/botnode"

// pseudoVersion matches a version that Go makes up for a commit without a tag. Its first group is the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+.*)?$`)

// programVersion returns the program's tag, or else its revision. library is the version
// of botnode that it was built with, or "" for the stock binary.
func programVersion(info *debug.BuildInfo) (version, library string) {
	if info == nil || info.Main.Path == "" {
		return Version, ""
	}
	commit, dirty := revision(info)
	if info.Main.Path == module {
		switch {
		case commit == "":
			return libraryVersion(&info.Main), ""
		case dirty:
			return Version + "+" + commit + ".dirty", ""
		}
		return Version + "+" + commit, ""
	}
	library = Version
	for _, m := range info.Deps {
		if m.Path == module {
			library = libraryVersion(m)
		}
	}
	switch v := info.Main.Version; {
	case v != "" && v != "(devel)" && !pseudoVersion.MatchString(v):
		return v, library
	case commit == "":
		return "devel", library
	case dirty:
		return commit + "+dirty", library
	}
	return commit, library
}

// revision returns the commit of the checkout that a program was built in, if Go has recorded one.
func revision(info *debug.BuildInfo) (commit string, dirty bool) {
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			commit = s.Value[:min(12, len(s.Value))]
		case "vcs.modified":
			dirty = s.Value == "true"
		}
	}
	return commit, dirty
}

// libraryVersion returns Version. If botnode was downloaded at a commit that has no tag, it adds that commit.
func libraryVersion(m *debug.Module) string {
	if found := pseudoVersion.FindStringSubmatch(m.Version); found != nil && m.Replace == nil {
		return Version + "+" + found[1]
	}
	return Version
}
