//go:build linux

package sshlab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/botnode/botnode/internal/testkit/wait"
)

// newGroup makes a control group of version 2 below this process's, and returns its folder.
func newGroup() (string, error) {
	const needs = "%w; for Systemd also that package, and control groups of version 2: %w"
	if _, err := os.Stat("/lib/systemd/systemd"); err != nil {
		return "", fmt.Errorf(needs, ErrUnavailable, err)
	}
	groups, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", fmt.Errorf(needs, ErrUnavailable, err)
	}
	_, own, _ := strings.Cut("\n"+string(groups), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	for _, root := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if _, err = os.Stat(filepath.Join(root, "cgroup.controllers")); err != nil {
			continue
		}
		var group string
		if group, err = os.MkdirTemp(filepath.Join(root, own), "sshlab"); err == nil {
			return group, nil
		}
	}
	return "", fmt.Errorf(needs, ErrUnavailable, err)
}

// removeGroup removes a control group that has no processes, with those below it. The folder may be "" or gone.
func removeGroup(folder string) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return
	}
	for _, entry := range entries {
		if entry.IsDir() {
			removeGroup(filepath.Join(folder, entry.Name()))
		}
	}
	_ = os.Remove(folder) // an empty group that stays does no harm
}

// group returns the folder of the machine's control group, or "" if the machine has no systemd.
func (m *Machine) group() string {
	if m.lab.group == "" || m == m.lab.Laptop {
		return ""
	}
	return filepath.Join(m.lab.group, m.Name)
}

// awaitSystemd returns when systemd has started sshd and the enabled units.
func (m *Machine) awaitSystemd() error {
	var last error
	_ = wait.Try(wait.Patience, func() error { // last has the result
		_, last = m.Shell(context.Background(), "systemctl is-active multi-user.target; systemctl is-active ssh")
		return wait.That(last == nil || !m.outer.Alive(), "it takes too long")
	})
	if last != nil {
		return fmt.Errorf("%s doesn't boot: %w\n%s%s", m.Name, last, m.outer.Log(), m.readJournal("--lines=50"))
	}
	return nil
}

// readJournal reads the files of a server's journal from outside.
func (m *Machine) readJournal(choice string) string {
	out, _ := exec.CommandContext(context.Background(), //nolint:gosec // the arguments are the lab's own
		"journalctl", "--quiet", "--all", "--directory", m.Path("/var/log/journal"), choice).Output() // it may be empty
	return string(out)
}
