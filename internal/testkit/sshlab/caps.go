//go:build linux

package sshlab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
)

// This file caps the memory and the disk of each server.

var (
	ownMemoryGroup = regexp.MustCompile(`(?m)^\d+:memory:(.*)$`)
	memoryKills    = regexp.MustCompile(`(?m)^oom_kill (\d+)$`)
)

func (l *Lab) capServers(ctx context.Context) (err error) {
	if l.o.MemoryBytes != 0 {
		if l.memoryGroup, err = newMemoryGroup(); err != nil {
			return err
		}
	}
	for _, m := range l.Servers {
		if err := errors.Join(m.capMemory(), m.mountDisk(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// newMemoryGroup makes a control group below this process's, so that all limits of this process hold for the lab too.
// That takes version 1: in version 2, a group with processes can't limit the memory of the groups below it.
func newMemoryGroup() (string, error) {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without that file, there is no match
	own := ownMemoryGroup.FindSubmatch(groups)
	if own == nil {
		return "", fmt.Errorf("%w; for MemoryBytes also the memory controller of version 1", ErrUnavailable)
	}
	group, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", string(own[1])), "sshlab")
	if err != nil {
		return "", fmt.Errorf("%w; for MemoryBytes also a control group: %w", ErrUnavailable, err)
	}
	return group, nil
}

// memoryGroup returns the folder of the control group that caps the machine's memory, or "".
func (m *Machine) memoryGroup() string {
	if m.lab.memoryGroup == "" || m == m.lab.Laptop {
		return ""
	}
	return filepath.Join(m.lab.memoryGroup, m.Name)
}

func (m *Machine) capMemory() error {
	group := m.memoryGroup()
	if group == "" {
		return nil
	}
	if err := os.Mkdir(group, 0o755); err != nil {
		return err
	}
	for name, value := range map[string]int64{"memory.limit_in_bytes": m.lab.o.MemoryBytes, "memory.swappiness": 0} {
		if err := os.WriteFile(filepath.Join(group, name), strconv.AppendInt(nil, value, 10), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// MemoryKills returns how many of the server's processes the kernel has killed for lack of memory, over all boots. It
// needs Options.MemoryBytes.
func (m *Machine) MemoryKills() (int, error) {
	text, err := os.ReadFile(filepath.Join(m.memoryGroup(), "memory.oom_control"))
	if err != nil {
		return 0, err
	}
	count := memoryKills.FindSubmatch(text)
	if count == nil {
		return 0, fmt.Errorf("the kernel counts no kills: %s", text)
	}
	return strconv.Atoi(string(count[1]))
}

// mountDisk gives a server an empty file system of its own, if its disk is capped.
func (m *Machine) mountDisk(ctx context.Context) error {
	if m.lab.o.DiskBytes == 0 {
		return nil
	}
	// The loop device keeps the deleted image, and goes away with the last mount.
	const script = `trap 'rm -f "$0.img"' EXIT; mkdir -p "$0"; truncate -s "$1" "$0.img"
		mkfs.ext4 -q "$0.img"; mount -o loop "$0.img" "$0"`
	size := strconv.FormatInt(m.lab.o.DiskBytes, 10)
	if out, err := exec.CommandContext(ctx, "sh", "-ec", script, m.Path("/"), size).CombinedOutput(); err != nil {
		return fmt.Errorf("%w; for DiskBytes also mkfs.ext4 and loop devices: %w: %s", ErrUnavailable, err, out)
	}
	return nil
}

func (m *Machine) unmountDisk() {
	if m.lab.o.DiskBytes != 0 {
		_ = syscall.Unmount(m.Path("/"), syscall.MNT_DETACH) // the machine may have none
	}
}
