package live

import (
	"bufio"
	"context"
	"flag"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var folder = flag.String("machine", "", "`folder` with the kernel and the disks of the machines, which tools/live makes")

// atMost bounds a machine's life: an emulated one that hangs ends by nothing else.
const atMost = 35 * time.Minute

// TestSystemd installs the package, and starts, kills, upgrades and removes the node.
func TestSystemd(t *testing.T) { boot(t, "systemd") }

// TestWorker runs a bot in discord.js under the unit, and kills and stops it.
func TestWorker(t *testing.T) { boot(t, "worker") }

// TestSetup runs `botnode setup` against the machine's own sshd, and then the commands of every day.
func TestSetup(t *testing.T) { boot(t, "setup") }

// TestMemory has a handler in Go take twice the machine's memory.
func TestMemory(t *testing.T) { boot(t, "memory") }

// TestDocker runs the containers of deploy/docker and one of the image alone.
func TestDocker(t *testing.T) { boot(t, "docker") }

// TestCompose runs an owner's bot with the manual's compose file, and in a panel's container.
func TestCompose(t *testing.T) { boot(t, "compose") }

// TestMove has `botnode setup` refuse what works only in Docker, and move a bot from Compose.
func TestMove(t *testing.T) { boot(t, "move") }

// boot starts a machine that runs a script of testdata. Each check of the script is a subtest.
func boot(t *testing.T, script string) {
	t.Parallel()
	if *folder == "" {
		t.Skip("`.ci/release live` runs it")
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeLeft(t))
	defer cancel()
	machine := emulate(ctx, t.TempDir(), script)
	out, err := machine.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := machine.Start(); err != nil {
		t.Fatal(err)
	}
	done := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if name, ok := strings.CutPrefix(lines.Text(), "live: check "); ok {
			t.Run(name, func(t *testing.T) { follow(t, lines) })
		}
		done = done || lines.Text() == "live: done"
	}
	if err := machine.Wait(); err != nil || !done {
		t.Errorf("the machine ended before its last check: %v", err)
	}
	t.Logf("the emulation took %.0f s of a core", machine.ProcessState.UserTime().Seconds())
}

// timeLeft returns how long a machine may run. It ends before go test's -timeout does, because that is a panic, which
// would leave the emulator running.
func timeLeft(t *testing.T) time.Duration {
	deadline, ok := t.Deadline()
	if !ok {
		return atMost
	}
	return min(atMost, time.Until(deadline)-10*time.Second)
}

// follow reads what a check prints, up to its result.
func follow(t *testing.T, lines *bufio.Scanner) {
	var said strings.Builder
	for lines.Scan() {
		switch lines.Text() {
		case "live: passed":
			return
		case "live: failed":
			t.Fatal(said.String())
		}
		said.WriteString(lines.Text() + "\n")
	}
	t.Fatalf("the machine ended, or took too long:\n%s", said.String())
}

// emulate is a machine that forgets what it wrote to its disks, and has no network. Its clock counts
// instructions: where the emulation is slow, time is slow as well, and nothing times out.
func emulate(ctx context.Context, dir, script string) *exec.Cmd {
	file := func(name string) string { return filepath.Join(*folder, name) }
	disk := ",format=raw,if=virtio,snapshot=on,cache=unsafe"
	memory := "2G"
	if script == "memory" { // a small rented server, with the limits of its disk
		memory = "1G"
		disk += ",throttling.iops-total=3000,throttling.bps-total=125000000"
	}
	cmd := exec.CommandContext(ctx, "qemu-system-x86_64",
		"-accel", "tcg", "-icount", "shift=0", "-cpu", "Nehalem", "-m", memory,
		"-nic", "none", "-display", "none", "-monitor", "none",
		"-serial", "file:"+filepath.Join(dir, "console"), "-serial", "stdio", "-kernel", file("vmlinuz"), "-initrd", file("initrd.img"),
		"-append", "root=/dev/vda rw console=ttyS0 quiet mitigations=off systemd.wants=live@"+script+".service",
		"-drive", "file="+file("debian.img")+disk, "-drive", "file="+file("live.img")+disk)
	cmd.Env = append(cmd.Environ(), "TMPDIR="+dir) // for what is written to the disks
	return cmd
}
