//go:build linux

package project

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/hosts/project"
	"github.com/botnode/botnode/internal/hosts/ssh"
	"github.com/botnode/botnode/internal/testkit/sshlab"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// site is a cluster on the servers a, b and c, and a bot's folder on the laptop that remembers it.
type site struct {
	*sshlab.Lab
	t       *testing.T
	dir     string // the bot's folder
	secrets *project.Secrets
}

// newSite makes the cluster by hand, so that these tests don't depend on `botnode setup`. nodeFlags end each node's
// command line.
func newSite(t *testing.T, nodeFlags ...string) *site {
	s := &site{Lab: sshlab.New(t, sshlab.Options{Servers: 3}), t: t, dir: t.TempDir()}
	binary, err := testproc.Build(t.Context(), "../..", "./cmd/botnode", filepath.Join(s.Home, "bin"))
	must(t, err)
	ln, err := s.Laptop.Listen("tcp", netip.AddrPortFrom(s.Laptop.Addr, 7400).String())
	must(t, err)
	discord := sim.New(sim.Options{Listener: ln, Latency: -1})
	must(t, discord.Start())
	t.Cleanup(discord.Close)

	file := project.New(s.dir)
	a := s.Servers[0]
	joining := []string{"--bootstrap"}
	for _, m := range s.Servers {
		file.Hosts = append(file.Hosts, ssh.Host{User: "guest", Name: m.Name})
		must(t, os.Link(binary, m.Path("/usr/local/bin/botnode")))
		if m != a {
			must(t, os.Link(a.Path("/root/join"), m.Path("/root/join")))
		}
		args := append([]string{"start", "--id", m.Name, "--cluster-addr", m.Addr.String() + ":7101"}, joining...)
		node, err := testproc.Start(m.Command(testproc.Options{
			Path: "botnode", Args: append(args, nodeFlags...), Dir: "/srv", Log: m.Path("/var/log/node"),
			Env: []string{"BOTNODE_TOKEN=" + discord.Token(), "BOTNODE_DISCORD_API=" + discord.APIURL()},
		}))
		must(t, err)
		t.Cleanup(func() { s.endServer(m, node) })
		if m == a {
			s.on(a, "botnode wait --for leader; botnode join-token create --out join")
			joining = []string{"--join", a.Addr.String() + ":7101", "--join-token-file", "/root/join"}
		}
	}
	must(t, file.Save())
	s.secrets, err = file.Secrets(func(string) (string, bool) { return filepath.Join(s.Home, ".config"), true })
	must(t, err)
	s.secrets.Hosts = ssh.Texts(file.Hosts)
	s.secrets.AdminToken = s.on(a, "botnode wait --for nodes=3 >&2; botnode admin-token create a --right admin | tee token")
	s.secrets.DeployToken = s.on(a, "BOTNODE_ADMIN_TOKEN_FILE=token botnode admin-token create d --right deploy")
	must(t, s.secrets.Save())
	return s
}

// endServer kills a server, and shows its node's log if the test has failed.
func (s *site) endServer(m *sshlab.Machine, node *testproc.Proc) {
	m.Kill()
	node.Close()
	if s.t.Failed() {
		s.t.Logf("the log of %s:\n%s", m.Name, node.Log())
	}
}

// on runs a script on a machine, and returns its output.
func (s *site) on(m *sshlab.Machine, script string) string {
	s.t.Helper()
	out, err := m.Shell(s.t.Context(), script)
	must(s.t, err)
	return strings.TrimSpace(out)
}

// run runs a shell command in the bot's folder on the laptop. It asserts the exit code, and returns all output.
func (s *site) run(want int, line string) string {
	s.t.Helper()
	command := s.begin(line)
	s.ends(command, want)
	return command.Log()
}

// begin starts a shell command in the bot's folder on the laptop.
func (s *site) begin(line string) *testproc.Proc {
	s.t.Helper()
	command, err := testproc.Start(s.Laptop.Command(testproc.Options{
		Path: "sh", Args: []string{"-ec", line}, Dir: s.dir, Log: filepath.Join(s.t.TempDir(), "output"),
	}))
	must(s.t, err)
	s.t.Cleanup(command.Close)
	return command
}

// ends waits for a command, and asserts its exit code.
func (s *site) ends(command *testproc.Proc, want int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*wait.Patience)
	defer cancel()
	if code, err := command.Wait(ctx); code != want || err != nil {
		s.t.Fatalf("exit code %d, %v, want %d:\n%s", code, err, want, command.Log())
	}
}

// prints waits until a command has printed a text.
func (s *site) prints(command *testproc.Proc, text string) {
	s.t.Helper()
	wait.For(s.t, text, func() error { return wait.That(command.Logged(text), "it has printed:\n%s", command.Log()) })
}

func (s *site) contains(out string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if !strings.Contains(out, text) {
			s.t.Errorf("%q is missing in:\n%s", text, out)
		}
	}
}
