package worker

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The folders that botnode makes in a node's home, which is the node's working directory.
const (
	// ReleasesDir has the installed versions of the worker's code.
	ReleasesDir = "botnode-releases"
	// AsideDir has the bot's files that botnode had to move out of the way. They expire: see worker/folder.
	AsideDir = "botnode-aside"
	// AsideLayout is the format of the times after which the folders in AsideDir are named.
	AsideLayout = "2006-01-02T15-04-05.000000Z"
)

// AsideFolder returns the path of a folder in AsideDir that is named after the current time. It doesn't create the
// folder.
func AsideFolder(home string) string {
	return filepath.Join(home, AsideDir, time.Now().UTC().Format(AsideLayout))
}

// BootID returns an id that changes with each reboot of the machine, or "" if the system has none. Callers store it to
// notice a reboot, which may have lost the writes that weren't synced to the disk.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has it
	return strings.TrimSpace(string(id))
}
