//go:build linux

package sshlab

import (
	"cmp"
	"context"
	_ "embed" // for the scripts that boot a machine
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// A machine's process 1 is bootScript, followed by one of the other two.
var (
	//go:embed boot.sh
	bootScript string
	//go:embed standin.sh
	standInScript string
	//go:embed systemd.sh
	systemdScript string
)

// serverPath is the PATH of root on a server.
const serverPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Machine is a server or the laptop. It listens and dials as its Host does.
type Machine struct {
	*netlab.Host
	Name string

	lab    *Lab
	number int            // in the lab's network
	outer  *testproc.Proc // the parent of process 1; nil while the machine is off
	first  *os.Process    // process 1
	plugIn func()         // ends the silence after PowerOff; may be nil
}

func (l *Lab) newMachine(name string, number int) *Machine {
	return &Machine{Host: l.Net.Host(number), Name: name, lab: l, number: number}
}

// Path returns where this machine has a file of the server, also while the server is off. Of /etc, only the files that
// the server has written are there.
func (m *Machine) Path(name string) string { return filepath.Join(m.lab.dir, m.Name, name) }

// Journal returns what the server's units botnode, botnode-2 and so on have printed since the server was last wiped,
// also while it is off.
func (m *Machine) Journal() string {
	if m.group() != "" {
		return m.readJournal("--unit=botnode*")
	}
	var all []byte
	logs, _ := filepath.Glob(m.Path("/var/log/botnode*.service.log")) // the pattern is valid
	for _, log := range logs {
		text, _ := os.ReadFile(log) // the server may be wiped meanwhile
		all = append(all, text...)
	}
	return string(all)
}

// Boot starts a machine that is off, together with its enabled units.
func (m *Machine) Boot() error {
	if m.plugIn != nil {
		m.plugIn()
		m.plugIn = nil
	}
	booted := m.Path("booted")
	if err := os.RemoveAll(booted); err != nil {
		return err
	}
	script := bootScript + standInScript
	if m.group() != "" {
		script = bootScript + systemdScript
	}
	outer, err := testproc.Start(testproc.Options{
		Path: "unshare",
		Args: []string{
			"--mount", "--propagation=private", "--uts", "--ipc", "--pid", "--kill-child",
			"sh", "-c", script, "init", m.lab.dir, m.Name, m.lab.o.NodeModules, m.lab.o.PM2, m.group(), m.memoryGroup(),
		},
		Env:   []string{"PATH=" + serverPath, "TMPDIR=/tmp"},
		Enter: m.Enter,
		Log:   filepath.Join(m.lab.dir, m.Name+".log"),
	})
	if err != nil {
		return err
	}
	var pid int
	err = wait.Try(wait.Patience, func() error {
		text, _ := os.ReadFile(booted)
		pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return wait.That(pid != 0 || !outer.Alive(), "it takes too long")
	})
	if pid == 0 {
		outer.Close()
		return fmt.Errorf("%s doesn't boot: %w\n%s", m.Name, cmp.Or(err, testproc.ErrEnded), outer.Log())
	}
	m.outer = outer
	m.first, err = os.FindProcess(pid)
	if err != nil || m.group() == "" {
		return err
	}
	return m.awaitSystemd()
}

// Kill ends all processes of a server at once, as kill -9 does. Their connections are closed.
func (m *Machine) Kill() {
	if m.outer == nil {
		return
	}
	_ = m.first.Kill() // it may have ended already
	<-m.outer.Done()   // the kernel reports the end of process 1 after that of all others
	m.outer = nil
	removeGroup(m.group())
}

// PowerOff kills a server without a packet leaving it. Until it boots again, it answers nothing.
func (m *Machine) PowerOff() {
	if m.plugIn == nil {
		var all []int
		for _, other := range m.lab.machines() {
			all = append(all, other.number)
		}
		m.plugIn = m.lab.Net.Break(netlab.Fault{From: []int{m.number}, To: all, Link: netlab.Link{Cut: true}})
	}
	m.Kill()
}

// Readdress kills a server, and takes its address away in exchange for another. The laptop knows the new one under the
// server's name. A second call gives the first address back.
func (m *Machine) Readdress(ctx context.Context) error {
	m.Kill()
	addr := netlab.SecondAddr(m.number)
	if m.Addr == addr {
		addr = netlab.Addr(m.number)
	}
	if err := m.SetAddr(addr); err != nil {
		return err
	}
	hosts := filepath.Join(m.lab.dir, "hosts")
	if err := m.lab.writeHosts(hosts); err != nil {
		return err
	}
	_, err := m.lab.Laptop.Shell(ctx, "cat '"+hosts+"' >/etc/hosts")
	return err
}

// Wipe kills a server, and boots it as it was at first. It keeps its address and its host key.
func (m *Machine) Wipe() error {
	m.Kill()
	m.unmountDisk()
	if err := os.RemoveAll(m.Path("/")); err != nil {
		return err
	}
	if err := m.mountDisk(context.Background()); err != nil {
		return err
	}
	return m.Boot()
}

// Command turns the options of a process into those that run it on the machine, as root, by testproc.Start or
// testproc.Run. The machine has to be on. On the laptop the started process is the command itself, so it can be killed.
func (m *Machine) Command(o testproc.Options) testproc.Options {
	enter := []string{"--target", strconv.Itoa(m.first.Pid), "--mount", "--uts", "--net"}
	env := []string{"HOME=" + m.lab.Home, "PATH=" + filepath.Join(m.lab.Home, "bin") + ":" + os.Getenv("PATH")}
	dir := cmp.Or(o.Dir, m.lab.Home)
	if m != m.lab.Laptop {
		enter = append(enter, "--pid", "--ipc", "--cgroup")
		env = []string{"HOME=/root", "PATH=" + serverPath, "TMPDIR=/tmp"}
		dir = cmp.Or(o.Dir, "/root")
	}
	o.Args = slices.Concat(enter, []string{"env", "--chdir", dir, o.Path}, o.Args)
	o.Path = "nsenter"
	o.Env = append(env, o.Env...)
	o.Dir = ""
	return o
}

// Shell runs a script on the machine as root, and returns its standard output. It doesn't go through ssh.
func (m *Machine) Shell(ctx context.Context, script string) (string, error) {
	res, err := testproc.Run(ctx, m.Command(testproc.Options{Path: "sh", Args: []string{"-ec", script}}))
	if err == nil && res.Code != 0 {
		err = fmt.Errorf("%s: %s: exit code %d: %s", m.Name, script, res.Code, res.Stderr)
	}
	return res.Stdout, err
}
