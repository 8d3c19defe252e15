package worker

import (
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The folders that keepers make in a node's working directory.
const (
	ReleasesDir = "botnode-releases"
	AsideDir    = "botnode-aside"
)

// AsideFolder names the folder for the files that are moved aside now.
func AsideFolder(home string) string {
	return filepath.Join(home, AsideDir, time.Now().UTC().Format("2006-01-02T15-04-05.000000Z"))
}

// BootID changes with each reboot, which may lose writes that weren't synced. It is "" if it is unknown.
func BootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has it
	return strings.TrimSpace(string(id))
}
