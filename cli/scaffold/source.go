package scaffold

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
)

// module is botnode's path.
const module = "github.com/botnode/botnode"

// source is where a new bot gets botnode from.
type source struct {
	Version string
	Clone   string // an absolute path; "" for the published module
}

// findSource decides where the new bot gets botnode from. It prefers the clone that --clone names, then the clone that
// this program was built in, and falls back on the published module.
func findSource(named, version string) (source, error) {
	s := source{Version: "v" + version}
	if named != "" {
		if !isClone(named) {
			return s, usagef("--clone: %q has no go.mod for module %s", named, module)
		}
		var err error
		s.Clone, err = filepath.Abs(named)
		return s, err
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Path == module && info.Main.Sum != "" {
		return source{Version: info.Main.Version}, nil // installed from the module cache
	}
	_, file, _, _ := runtime.Caller(0) // not a path of this machine after -trimpath
	if dir := filepath.Join(file, "..", "..", ".."); filepath.IsAbs(dir) && isClone(dir) {
		s.Clone = dir
	}
	return s, nil
}

func isClone(dir string) bool {
	text, _ := os.ReadFile(filepath.Join(dir, "go.mod")) // empty if it can't be read
	words := strings.Fields(string(text))
	return len(words) > 1 && words[0] == "module" && words[1] == module
}
