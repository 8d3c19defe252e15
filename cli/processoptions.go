package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
)

// ProcessOptions returns the options that this process determines: its name, its version and its standard streams.
// release is the version of botnode, without a commit.
func ProcessOptions(release string, args []string) Options {
	info, _ := debug.ReadBuildInfo()
	version, library := programVersion(info, release)
	return Options{
		Name: programName(), Version: version, Library: library,
		Args: args, Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
	}
}

// programName is what people type to run this program.
func programName() string {
	if len(os.Args) == 0 {
		return ""
	}
	return strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe")
}

// module is this library's path, and the stock binary's.
const module = "github.com/botnode/botnode"

// pseudoVersion matches a version that Go makes up for a commit without a tag. Its first group is the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+.*)?$`)

// programVersion returns the program's tag, or else its revision. library is the version
// of botnode that it was built with, or "" for the stock binary.
func programVersion(info *debug.BuildInfo, release string) (version, library string) {
	if info == nil || info.Main.Path == "" {
		return release, ""
	}
	commit, dirty := revision(info)
	if info.Main.Path == module {
		switch {
		case commit == "":
			return libraryVersion(&info.Main, release), ""
		case dirty:
			return release + "+" + commit + ".dirty", ""
		}
		return release + "+" + commit, ""
	}
	library = release
	for _, m := range info.Deps {
		if m.Path == module {
			library = libraryVersion(m, release)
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

// libraryVersion returns release. If botnode was downloaded at a commit that has no tag, it adds that commit.
func libraryVersion(m *debug.Module, release string) string {
	if found := pseudoVersion.FindStringSubmatch(m.Version); found != nil && m.Replace == nil {
		return release + "+" + found[1]
	}
	return release
}
