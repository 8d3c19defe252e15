package browser

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// programs is the folder of the built programs.
var programs string

func TestMain(m *testing.M) { os.Exit(buildAndRun(m)) }

// buildAndRun builds the programs of the module that this one is part of.
func buildAndRun(m *testing.M) int {
	dir, err := os.MkdirTemp("", "botnode-browser-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if findBrowser() != "" {
		build := exec.Command("go", "build", "-o", dir, "./cmd/botnode", "./cmd/discordsim", "./test/integration/testbot")
		build.Dir, build.Stderr = filepath.Join("..", ".."), os.Stderr
		if err := build.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "building:", err)
			return 1
		}
	}
	programs = dir
	return m.Run()
}

// node is a process with its addresses.
type node struct {
	id, cluster, http string
	proc              *exec.Cmd
}

func (n *node) url() string { return "http://" + n.http }

// cluster is nodes of the built-in bot, and their Discord.
type cluster struct {
	t       *testing.T
	discord string
	dir     string
	nodes   []*node
	env     []string
	bot     []string // the nodes' program, with its first arguments
}

// start runs a program until the test ends, and returns it with its first line of output.
func start(t *testing.T, log string, env []string, name string, args ...string) (*exec.Cmd, string) {
	t.Helper()
	cmd := exec.Command(filepath.Join(programs, name), args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := os.Create(log)
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = out
	first := ""
	if name == "discordsim" {
		pipe, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		first, _ = bufio.NewReader(pipe).ReadString('\n')
	} else if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = out.Close()
		if b, _ := os.ReadFile(log); t.Failed() {
			t.Logf("the end of %s:\n%s", log, b[max(0, len(b)-3000):])
		}
	})
	return cmd, strings.TrimSpace(first)
}

// newCluster starts a Discord with the given flags, and nodes of the built-in bot that have
// joined each other.
func newCluster(t *testing.T, ids []string, env []string, discord ...string) *cluster {
	t.Helper()
	return newClusterOf(t, []string{"botnode", "start", "--builtin", "ping"}, ids, env, discord...)
}

func newClusterOf(t *testing.T, bot, ids, env []string, discord ...string) *cluster {
	t.Helper()
	c := &cluster{t: t, dir: t.TempDir(), env: append([]string{"BOTNODE_TOKEN=x"}, env...), bot: bot}
	_, c.discord = start(t, filepath.Join(c.dir, "discord.log"), nil, "discordsim", discord...)
	for _, id := range ids {
		n := &node{id: id, cluster: freeAddr(t), http: freeAddr(t)}
		c.nodes = append(c.nodes, n)
		c.launch(n)
		c.awaitAPI(n)
		if n == c.nodes[0] {
			c.botnode("init", "--http", n.url())
			continue
		}
		join := []string{"join", "--http", n.url(), c.nodes[0].cluster}
		if c.secure() {
			token := filepath.Join(c.dir, "join-token")
			if err := os.WriteFile(token, []byte(c.botnode("join-token", "create", "--http", c.nodes[0].url())), 0o600); err != nil {
				t.Fatal(err)
			}
			join = append(join, "--join-token-file", token)
		}
		c.botnode(join...)
	}
	c.botnode("wait", "--for", "ready", "--timeout", "5m", "--http", c.nodes[0].url())
	return c
}

// secure reports whether the nodes speak TLS to each other, by their environment.
func (c *cluster) secure() bool { return slices.Contains(c.env, "BOTNODE_CLUSTER_TLS=true") }

func (c *cluster) launch(n *node) {
	c.t.Helper()
	args := append(slices.Clone(c.bot[1:]), "--id", n.id, "--data-dir", filepath.Join(c.dir, n.id),
		"--cluster-addr", n.cluster, "--http-addr", n.http, "--discord-api", c.discord)
	n.proc, _ = start(c.t, filepath.Join(c.dir, n.id+".log"), c.env, c.bot[0], args...)
}

// awaitAPI waits until a node answers.
func (c *cluster) awaitAPI(n *node) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		res, err := http.Get(n.url() + "/livez")
		if err == nil {
			_ = res.Body.Close()
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s doesn't start: %v", n.id, err)
		}
	}
}

// kill is kill -9.
func (c *cluster) kill(n *node) {
	_ = n.proc.Process.Kill()
	_ = n.proc.Wait()
}

// botnode runs a command that must succeed.
func (c *cluster) botnode(args ...string) string {
	c.t.Helper()
	cmd := exec.Command(filepath.Join(programs, "botnode"), args...)
	cmd.Env = append(os.Environ(), c.env...)
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("botnode %s: %v\n%s%s", strings.Join(args, " "), err, out, said.String())
	}
	return string(out)
}

// leader asks a node who leads.
func (c *cluster) leader() *node {
	c.t.Helper()
	var st struct{ Leader struct{ ID string } }
	if err := json.Unmarshal([]byte(c.botnode("status", "--json", "--http", c.nodes[0].url())), &st); err != nil {
		c.t.Fatal(err)
	}
	for _, n := range c.nodes {
		if n.id == st.Leader.ID {
			return n
		}
	}
	c.t.Fatalf("%q leads", st.Leader.ID)
	return nil
}

// users has the simulated Discord do something.
func (c *cluster) users(what string, body map[string]any) {
	c.t.Helper()
	b, _ := json.Marshal(body)
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimSuffix(c.discord, "/api/v10")+"/_sim/"+what, bytes.NewReader(b))
	if err != nil {
		c.t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err == nil && res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
	if err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
	_ = res.Body.Close()
}

// nextPort only rises, so that two nodes that haven't started yet never get the same port.
var nextPort = 20_000 + rand.IntN(10_000)

// freeAddr returns an address below the ports of outgoing connections, so that it stays free while its node is down.
func freeAddr(t *testing.T) string {
	t.Helper()
	for range 1000 {
		nextPort++
		ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", nextPort))
		if err == nil {
			_ = ln.Close()
			return ln.Addr().String()
		}
	}
	t.Fatal("no port is free")
	return ""
}
