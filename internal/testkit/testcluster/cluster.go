//go:build unix

package testcluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// Cluster is a simulated Discord and the nodes that were started against it. Its methods end the test at the first
// thing that can't be done, unless they return an error. The fields below Nodes apply to the nodes that are started
// after they are set.
type Cluster struct {
	T      testing.TB
	System System
	Sim    *sim.Server
	Dir    string
	Nodes  map[string]*Node

	// Program is what new nodes run. Client commands also use its Path.
	Program Program
	// Env is added to the environment of every node.
	Env []string
	// Token is the bot's token, and Admin the admin token that requests and commands send.
	Token, Admin string
	// Config is the nodes' configuration file, which then says where Discord is; "" for flags.
	Config string
	// API is where the nodes find Discord's API; "" for the simulator's own address.
	API string
	// Proxies gives new nodes a proxy.
	Proxies bool
	// PingRate is the load of Load and While, in pings a second.
	PingRate int

	machines  *int   // how many are taken, also by clusters beside this one
	rootsFile string // has the simulator's certificate; "" without TLS
}

// Program is what a node runs. The zero value is the stock binary.
type Program struct {
	Bot testbot.Bot
	// Path, on Real, is a binary in place of the test's own.
	Path string
}

// Node is one node: its addresses and its directory outlive its processes.
type Node struct {
	ID, Addr, HTTP, Dir, LogFile string
	Proxy                        string // "" for none
	Machine                      int
	Program                      Program
	// Home is the working directory of its processes; "" for that of the system.
	Home string
	// Args follow the flags that every node has.
	Args, Env []string
	// Proc is the last process.
	Proc Process
}

// Options returns a simulated Discord without rate limits. It has many guilds, since the messages of one guild are
// answered one after the other, which is only ten a second at Discord's latency.
func Options(shards int) sim.Options {
	return sim.Options{
		Shards: shards, MaxConcurrency: shards, Guilds: 40 * shards, ReplayBuffer: 3000,
		GlobalLimit: -1, NoRouteLimits: true, CommandLimit: -1, OneToken: true,
	}
}

// FewGuilds returns a Discord with four guilds a shard, for tests that count the guilds. So few guilds couldn't take
// the load at Discord's latency, so requests take no time.
func FewGuilds(shards int) sim.Options {
	o := Options(shards)
	o.Guilds = 4 * shards
	o.Latency = -1
	return o
}

// New starts a simulated Discord and no node yet.
func New(t testing.TB, s System, o sim.Options) *Cluster {
	t.Helper()
	c := &Cluster{T: t, System: s, machines: new(int), PingRate: 100}
	c.Sim = c.NewDiscord(o)
	c.Token = c.Sim.Token()
	return c.Beside()
}

// Beside returns another cluster without nodes, on the same Discord.
func (c *Cluster) Beside() *Cluster {
	c.T.Helper()
	other := &Cluster{
		T: c.T, System: c.System, Sim: c.Sim, Token: c.Token, PingRate: c.PingRate, machines: c.machines,
		Nodes: map[string]*Node{}, Dir: simtest.Dir(c.T),
	}
	c.T.Cleanup(other.close)
	if strings.HasPrefix(c.Sim.URL(), "https:") {
		other.rootsFile = other.File("discord.pem", string(discordIdentity().certificate))
	}
	return other
}

// NewDiscord starts a simulated Discord that ends with the test.
func (c *Cluster) NewDiscord(o sim.Options) *sim.Server {
	c.T.Helper()
	o.Listener = c.listenAsDiscord()
	s := sim.New(o)
	c.Must(s.Start())
	c.T.Cleanup(s.Close)
	return s
}

// Listen listens on Discord's machine.
func (c *Cluster) Listen() net.Listener {
	c.T.Helper()
	ln, err := c.System.Listen(Discord)
	c.Must(err)
	return ln
}

// Must ends the test at an error.
func (c *Cluster) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// close ends every process.
func (c *Cluster) close() {
	if c.T.Failed() {
		c.showLogs() // before the nodes complain of each other's end
	}
	for _, n := range c.Nodes {
		if n.Proc != nil {
			n.Proc.Close()
		}
	}
	for _, n := range c.Nodes {
		if n.Proc != nil {
			_, _ = n.Proc.Wait(context.Background()) // until then it may write to its directory
		}
	}
}

// showLogs shows the end of each log, and keeps the whole where BOTNODE_LOGS says.
func (c *Cluster) showLogs() {
	defer c.T.Log("the failure is above the logs; BOTNODE_LOGS=FOLDER keeps them whole")
	c.T.Logf("ledger: %+v", c.Summary())
	for _, id := range c.IDs() {
		log, _ := os.ReadFile(c.node(id).LogFile)
		lines := strings.Split(strings.TrimSpace(string(log)), "\n")
		c.T.Logf("the end of %s's log:\n%s", id, strings.Join(lines[max(0, len(lines)-20):], "\n"))
		if dir := os.Getenv("BOTNODE_LOGS"); dir != "" {
			dir = filepath.Join(dir, c.T.Name())
			_ = os.MkdirAll(dir, 0o700)
			_ = os.WriteFile(filepath.Join(dir, id+".log"), log, 0o600)
		}
	}
}

// File writes a file into the cluster's directory, and returns its path.
func (c *Cluster) File(name, text string) string {
	c.T.Helper()
	path := filepath.Join(c.Dir, name)
	c.Must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// New names a node on a machine of its own, without starting it.
func (c *Cluster) New(id string, args ...string) *Node {
	c.T.Helper()
	*c.machines++
	n := &Node{ID: id, Dir: filepath.Join(c.Dir, id), Machine: *c.machines, Program: c.Program, Args: args}
	n.LogFile = n.Dir + ".log"
	n.Addr = c.Addr(n, true)
	n.HTTP = c.Addr(n, false)
	if c.Proxies {
		n.Proxy = c.Addr(n, false)
	}
	c.Nodes[id] = n
	return n
}

// Addr returns an unused address of a node's machine, which other machines reach if it is public.
func (c *Cluster) Addr(n *Node, public bool) string {
	c.T.Helper()
	addr, err := c.System.Addr(n.Machine, public)
	c.Must(err)
	return addr
}

// Spawn starts a process of a node and returns it. Unlike the methods that end the test, it may be called from any
// goroutine.
func (c *Cluster) Spawn(n *Node) (Process, error) {
	args := []string{
		"start", "--id", n.ID, "--data-dir", n.Dir, "--cluster-addr", n.Addr, "--http-addr", n.HTTP,
		"--log-format", "json",
	}
	if n.Proxy != "" {
		args = append(args, "--proxy-addr", n.Proxy)
	}
	if c.Config == "" {
		args = append(args, "--discord-api", cmp.Or(c.API, c.Sim.APIURL()))
	} else {
		args = append(args, "--config", c.Config)
	}
	return c.System.Start(n.Machine, n.Program.Bot, testproc.Options{
		Path: n.Program.Path, Args: append(args, n.Args...), Log: n.LogFile, Dir: n.Home,
		Env: slices.Concat([]string{"BOTNODE_TOKEN=" + c.Token}, c.TrustEnv(), c.Env, n.Env),
	})
}

// Launch starts a node's process and returns at once.
func (c *Cluster) Launch(n *Node) {
	c.T.Helper()
	c.step("start %s", n.ID)
	var err error
	n.Proc, err = c.Spawn(n)
	c.Must(err)
}

// Start starts a new node and waits until it serves. The stock binary runs its ping bot.
func (c *Cluster) Start(id string, args ...string) *Node {
	c.T.Helper()
	c.StartAll([]string{id}, args...)
	return c.node(id)
}

// StartAll is Start for several nodes at once.
func (c *Cluster) StartAll(ids []string, args ...string) {
	c.T.Helper()
	if c.Program.Bot.Name == "" {
		args = append([]string{"--builtin", "ping"}, args...)
	}
	for _, id := range ids {
		c.Launch(c.New(id, slices.Clone(args)...))
	}
	for _, id := range ids {
		c.WaitServing(id)
	}
}

// Trio starts joe, mike and robert, joins them as the guide says, and waits until all shards are served.
func (c *Cluster) Trio(args ...string) {
	c.T.Helper()
	c.StartAll([]string{"joe", "mike", "robert"}, args...)
	c.Join("mike", "joe")
	c.Join("robert", "joe")
	c.WaitServed()
}

// Three is Trio, and waits until the shards are spread evenly.
func (c *Cluster) Three(args ...string) {
	c.T.Helper()
	c.Trio(args...)
	c.WaitReady()
}

// Join runs `botnode join` on a node. peer is the id of a member.
func (c *Cluster) Join(id, peer string) {
	c.T.Helper()
	c.OK(id, "join", c.node(peer).Addr)
}

// Restart starts a node whose process has ended, and waits until it serves.
func (c *Cluster) Restart(id string) {
	c.T.Helper()
	c.Launch(c.node(id))
	c.WaitServing(id)
}

// RestartAll kills all nodes, and starts them again after a time.
func (c *Cluster) RestartAll(down time.Duration) {
	c.T.Helper()
	for _, id := range c.Alive() {
		c.Kill9(id)
	}
	time.Sleep(down)
	for _, n := range c.Nodes {
		c.Launch(n)
	}
	for id := range c.Nodes {
		c.WaitServing(id)
	}
}

// Kill9 kills a node's process as kill -9 does.
func (c *Cluster) Kill9(id string) {
	c.T.Helper()
	c.step("kill -9 %s", id)
	c.Must(c.node(id).Proc.Kill())
}

// Signal sends a signal to a node's process.
func (c *Cluster) Signal(id string, sig syscall.Signal) {
	c.T.Helper()
	c.step("signal %q to %s", sig, id)
	c.Must(c.node(id).Proc.Signal(sig))
}

// Term ends a node with SIGTERM, and asserts the exit code 0.
func (c *Cluster) Term(id string) {
	c.T.Helper()
	c.Signal(id, syscall.SIGTERM)
	if code := c.WaitExit(id); code != 0 {
		c.T.Errorf("SIGTERM of %s: exit code %d", id, code)
	}
}

// WaitExit waits until a node's process has ended and has closed its files, and returns its exit code.
func (c *Cluster) WaitExit(id string) int {
	c.T.Helper()
	ctx, cancel := context.WithTimeout(c.T.Context(), wait.Patience)
	defer cancel()
	code, err := c.node(id).Proc.Wait(ctx)
	if err != nil {
		c.T.Fatalf("%s: %v", id, err)
	}
	return code
}

// clock is the format of the times in the test's log. The nodes' logs show the same times.
const clock = "15:04:05.000"

// step logs what the test does to the cluster.
func (c *Cluster) step(format string, args ...any) {
	c.T.Helper()
	c.T.Logf("%s %s", time.Now().UTC().Format(clock), fmt.Sprintf(format, args...))
}

// node returns a node, and ends the test if there is none with that id. Only the test's goroutine may call it.
func (c *Cluster) node(id string) *Node {
	c.T.Helper()
	n, err := c.findNode(id)
	c.Must(err)
	return n
}

// findNode is node for any goroutine.
func (c *Cluster) findNode(id string) (*Node, error) {
	n := c.Nodes[id]
	if n == nil {
		return nil, fmt.Errorf("there is no node %q, only %v", id, c.IDs())
	}
	return n, nil
}

// IDs returns all nodes, sorted.
func (c *Cluster) IDs() []string { return slices.Sorted(maps.Keys(c.Nodes)) }

// Alive returns the nodes whose processes run, sorted.
func (c *Cluster) Alive() []string {
	return slices.DeleteFunc(c.IDs(), func(id string) bool {
		p := c.Nodes[id].Proc
		return p == nil || !p.Alive()
	})
}

// Logged counts the lines with a code in the logs of all nodes.
func (c *Cluster) Logged(code string) (n int) {
	for _, node := range c.Nodes {
		n += strings.Count(node.Proc.Log(), `"code":"`+code+`"`)
	}
	return n
}

// HTTP returns a client on a node's machine.
func (c *Cluster) HTTP(n *Node) *http.Client {
	dial := func(ctx context.Context, _, addr string) (net.Conn, error) {
		return c.System.Dial(ctx, n.Machine, addr)
	}
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: wait.Patience}
}

// Client is a client of a node's own API, and so of its own state.
func (c *Cluster) Client(id string) *api.Client {
	n := c.node(id)
	return &api.Client{BaseURL: "http://" + n.HTTP, Token: c.Admin, HTTP: c.HTTP(n)}
}
