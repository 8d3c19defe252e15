//go:build unix

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// TestComposeFile starts three processes with the settings that deploy/docker/compose.yaml
// gives its containers. They make a cluster by themselves. One that leaves is started again, as
// the engine would do, and stays out.
func TestComposeFile(t *testing.T) {
	run(t, func(t *testing.T) {
		text, err := os.ReadFile("../../deploy/docker/compose.yaml")
		must(t, err)
		var file struct {
			Services map[string]struct {
				Environment map[string]string
				Restart     string
			}
		}
		if err := yaml.Unmarshal(text, &file); err != nil {
			t.Fatal(err)
		}
		if len(file.Services) != 3 {
			t.Fatalf("%d services, want three nodes", len(file.Services))
		}
		c := newCluster(t, testcluster.Options(3))
		var here []string // a service's name and what stands for it on this machine
		for id := range file.Services {
			here = append(here, id+":7101", c.New(id).Addr)
		}
		addresses := strings.NewReplacer(here...)
		for id, service := range file.Services {
			n := c.Nodes[id]
			if service.Environment["BOTNODE_ID"] != id {
				t.Errorf("the node of service %s is called %q", id, service.Environment["BOTNODE_ID"])
			}
			if service.Restart != "unless-stopped" {
				t.Errorf("with restart: %s, %s stays away after a reboot, which ends it with exit code 0",
					service.Restart, id)
			}
			for name, value := range service.Environment {
				switch name {
				case "BOTNODE_METRICS_ADDR", "BOTNODE_TOKEN_FILE": // of the container alone
				default:
					n.Env = append(n.Env, name+"="+addresses.Replace(value))
				}
			}
			c.Launch(n)
		}
		c.WaitReady()
		c.Load(time.Second, func() {})
		c.Unharmed()

		c.OK("joe", "wait", "--for", "nodes=3")
		c.OK("robert", "leave")
		c.WaitExit("robert")
		c.Restart("robert")
		wait.For(t, "robert waits for a command", func() error {
			return wait.That(c.Nodes["robert"].Proc.Logged("waiting to join a cluster, or for another node to join "+
				"this one"), "it doesn't")
		})
		c.Join("robert", "joe")
		c.Term("robert")
		c.Restart("robert")
		c.WaitReady()
		if _, err := os.Stat(filepath.Join(c.Nodes["robert"].Dir, "left")); err == nil {
			t.Error("a member's directory says that it has left")
		}
	})
}

// TestEnvironmentFile starts a node with the settings that the package for Debian has, and the
// commands that docs/install.md gives it then.
func TestEnvironmentFile(t *testing.T) {
	run(t, func(t *testing.T) {
		text, err := os.ReadFile("../../deploy/systemd/botnode.env")
		must(t, err)
		c := newCluster(t, testcluster.Options(1))
		n := c.New("joe")
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				n.Env = append(n.Env, line)
			}
		}
		n.Env = append(n.Env, "BOTNODE_BUILTIN=ping")
		token := c.File("token", c.Token+"\n")
		c.Token = ""
		c.Launch(n)
		c.WaitServing("joe")
		c.OK("joe", "init")
		c.OK("joe", "bot-token", "set", "--file", token)
		c.OK("joe", "wait", "--for", "ready")
		c.Answered(c.Say(0, "!ping"), "pong")
	})
}
