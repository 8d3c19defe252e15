package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/botnode/botnode/internal/system/proctable"
)

// ownOOMKillsFile is oomKillsFile for this process.
func ownOOMKillsFile() string { return oomKillsFile(proctable.OwnControlGroups(), "/sys/fs/cgroup") }

// oomKillsFile returns the file in which Linux counts the processes of a process's control group that it has killed
// for lack of memory, or "". tree is where the groups are mounted.
func oomKillsFile(groups []procfs.Cgroup, tree string) (file string) {
	for _, group := range groups {
		if len(group.Controllers) == 0 { // cgroup v2, which counts only if v1 doesn't have the controller
			file = filepath.Join(tree, group.Path, "memory.events")
		}
		if slices.Contains(group.Controllers, "memory") {
			if _, err := os.Stat(filepath.Join(tree, "memory", group.Path)); err != nil {
				group.Path = "" // a container has its own group at the top
			}
			return filepath.Join(tree, "memory", group.Path, "memory.oom_control")
		}
	}
	return file
}

// readOOMKills returns the count in a file that oomKillsFile has named.
func readOOMKills(file string) (kills int, ok bool) {
	text, _ := os.ReadFile(file) //nolint:gosec // the system's own; without it there is no count
	for line := range strings.Lines(string(text)) {
		if n, _ := fmt.Sscanf(line, "oom_kill %d", &kills); n == 1 {
			return kills, true
		}
	}
	return 0, false
}
