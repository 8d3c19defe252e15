//go:build linux

// Package sshlab is a laptop and a few servers on one machine, for tests of what botnode does through ssh.
//
// The servers are called a, b, c and so on. Each runs the system's sshd in namespaces of its own, with its own /etc,
// /var, /opt, /srv, /usr/local, /home, /root, /run and /tmp; the rest, such as /usr/bin, is this machine's. In place of
// systemd it has the program in the folder systemctl, unless Options asks for the real one. The laptop's key opens
// three logins on each server: root, admin, who may use sudo without a password, and guest, who may not.
//
// The laptop has its own /etc and its own home, where ssh finds its key and the servers' host keys. Everything else is
// this machine's, so a test prepares the laptop's files as usual.
//
// The network is that of package netlab, so nothing in the lab reaches this machine's own networks.
package sshlab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/internal/testkit/netlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
)

// ErrUnavailable means that this machine can't run a lab.
var ErrUnavailable = errors.New("it needs Linux, root, /dev/net/tun, and the packages openssh-server and sudo")

// Options describe a lab.
type Options struct {
	Servers int
	// NodeModules, if set, is a folder that the servers have as /opt/node_modules, where Node.js finds it for every
	// program below /opt. The servers reach no registry.
	NodeModules string
	// PM2, if set, is a folder node_modules with pm2 in it. The servers then have the command pm2.
	PM2 string
	// Systemd makes this machine's systemd process 1 of each server, as in a container. Units then have their sandbox,
	// the journal and control groups, but no limits of memory or CPU. Without D-Bus, only root can use systemctl.
	Systemd bool
	// MemoryBytes, if set, caps what each server's units and logins use together, without swap. /proc/meminfo shows
	// the cap as MemTotal. The processes of Machine.Command and Machine.Shell don't count.
	MemoryBytes int64
	// DiskBytes, if set, is the size of an ext4 file system that has all of a server's own folders.
	DiskBytes int64
}

// Lab is a laptop and its servers.
type Lab struct {
	Net     *netlab.Lab // host 0 is the laptop
	Laptop  *Machine
	Servers []*Machine
	// Home is the home folder of the laptop's user. Its folder bin is first in the laptop's PATH.
	Home string

	o     Options
	dir   string
	group string // the folder of the control group that has those of the servers; empty without Options.Systemd
	// memoryGroup is like group, for Options.MemoryBytes.
	memoryGroup string
}

// New returns a lab that ends with the test. It skips the test if this machine can't run a lab.
func New(t testing.TB, o Options) *Lab {
	t.Helper()
	l, err := Open(t.Context(), t.TempDir(), o)
	if errors.Is(err, ErrUnavailable) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// Open makes a lab in the empty folder dir, and returns when all servers accept logins. The working directory has to
// be in this module, because Open builds the stand-in for systemctl.
func Open(ctx context.Context, dir string, o Options) (*Lab, error) {
	for _, program := range []string{"/usr/sbin/sshd", "ssh", "sudo", "unshare", "nsenter"} {
		if _, err := exec.LookPath(program); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
	network, err := netlab.New(1+o.Servers, 1)
	if errors.Is(err, netlab.ErrUnavailable) {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if err != nil {
		return nil, err
	}
	l := &Lab{Net: network, Home: filepath.Join(dir, "home"), o: o, dir: dir}
	l.Laptop = l.newMachine("laptop", 0)
	for i := range o.Servers {
		l.Servers = append(l.Servers, l.newMachine(string(rune('a'+i)), 1+i))
	}
	if err := l.start(ctx); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func (l *Lab) start(ctx context.Context) error {
	const systemctl = "github.com/botnode/botnode/internal/testkit/sshlab/systemctl"
	var err error
	if l.o.Systemd {
		l.group, err = newGroup()
	} else {
		_, err = testproc.Build(ctx, ".", systemctl, l.dir)
	}
	if err != nil {
		return err
	}
	if err := l.capServers(ctx); err != nil {
		return err
	}
	if err := l.writeKeys(ctx); err != nil {
		return err
	}
	if err := l.writeHosts(filepath.Join(l.dir, "hosts")); err != nil {
		return err
	}
	for _, m := range l.machines() {
		if err := m.Boot(); err != nil {
			return err
		}
	}
	return nil
}

// writeHosts writes the machines' names and addresses in the format of /etc/hosts.
func (l *Lab) writeHosts(path string) error {
	var hosts strings.Builder
	hosts.WriteString("127.0.0.1 localhost\n")
	for _, m := range l.machines() {
		fmt.Fprintf(&hosts, "%s %s\n", m.Addr, m.Name)
	}
	return os.WriteFile(path, []byte(hosts.String()), 0o600)
}

// writeKeys makes the user's key and the servers' host keys, and lets the laptop know the latter.
func (l *Lab) writeKeys(ctx context.Context) error {
	for _, name := range []string{".ssh", "bin"} {
		if err := os.MkdirAll(filepath.Join(l.Home, name), 0o700); err != nil {
			return err
		}
	}
	if _, err := newKey(ctx, filepath.Join(l.Home, ".ssh", "id_ed25519")); err != nil {
		return err
	}
	var known strings.Builder
	for _, m := range l.Servers {
		public, err := newKey(ctx, filepath.Join(l.dir, m.Name+".key"))
		if err != nil {
			return err
		}
		fmt.Fprintf(&known, "%s,%s %s", m.Name, m.Addr, public)
	}
	return os.WriteFile(filepath.Join(l.Home, ".ssh", "known_hosts"), []byte(known.String()), 0o600)
}

// newKey writes a pair of ssh keys, and returns the line of the public one.
func newKey(ctx context.Context, path string) ([]byte, error) {
	keygen := exec.CommandContext(ctx, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "lab", "-f", path)
	if out, err := keygen.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("ssh-keygen: %w: %s", err, out)
	}
	return os.ReadFile(path + ".pub")
}

func (l *Lab) machines() []*Machine { return append([]*Machine{l.Laptop}, l.Servers...) }

// Close kills all machines.
func (l *Lab) Close() {
	for _, m := range l.machines() {
		m.Kill()
		m.unmountDisk()
	}
	removeGroup(l.memoryGroup)
	removeGroup(l.group)
	l.Net.Close()
}
