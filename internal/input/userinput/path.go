package userinput

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
)

// Home replaces a leading ~ or ~USER by the home directory. A shell does that in most places, but not after --flag=,
// and nothing does it in a file or in a systemd unit's environment. A path that exists as it is written is left
// unchanged, because a node may keep its state in a folder called ~.
func Home(path string) (string, error) {
	rest, ok := strings.CutPrefix(path, "~")
	if !ok {
		return path, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	name, rest, _ := strings.Cut(filepath.ToSlash(rest), "/")
	if name != "" {
		if u, err := user.Lookup(name); err == nil {
			return filepath.Join(u.HomeDir, rest), nil
		}
		return path, nil // a name that begins with ~
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("can't expand ~: %w; use an absolute path", err)
	}
	return filepath.Join(home, rest), nil
}
