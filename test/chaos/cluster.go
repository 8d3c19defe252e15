//go:build unix

package chaos

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/internal/testkit/disklab"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// names are the ids of the nodes.
var names = []string{"joe", "mike", "robert", "virding", "williams"}

// cluster adds to testcluster.Cluster what faults need: methods that any goroutine may call, and a goroutine that
// watches each process.
type cluster struct {
	*testcluster.Cluster
	r      *run
	nodes  []*node
	closed atomic.Bool    // no process is to run any more
	wg     sync.WaitGroup // the goroutines that wait for processes

	hasLostProcess atomic.Bool // some node's process has ended
}

// node is a node of a run.
type node struct {
	*testcluster.Node
	clock, token string        // paths of the file that shifts its clock, and of the file with its join token
	disk         *disklab.Disk // nil if the node uses the machine's own disk
	isBlocked    atomic.Bool   // Discord refuses its address
	client       *api.Client
	deployer     *api.Client          // with the right to deploy; nil without a worker
	life         atomic.Pointer[life] // its newest process
	sound        time.Time            // when its watcher last saw no uncommitted state

	// hold is locked by the fault that is acting on the node's process, to keep other faults away.
	hold hold
	// joining is set while the node has no vote.
	joining atomic.Bool
	// droppedAt is when its connections to the other nodes were last dropped; nil if they never were.
	droppedAt atomic.Pointer[time.Time]
}

// hold is a lock that the judge can look at. Unlike a mutex it can be held while the virtual clock moves.
type hold struct{ held atomic.Bool }

func (h *hold) TryLock() bool { return h.held.CompareAndSwap(false, true) }
func (h *hold) Unlock()       { h.held.Store(false) }
func (h *hold) Held() bool    { return h.held.Load() }

// Lock waits until the fault that has the lock gives it back. Every fault ends, so the wait ends too.
func (h *hold) Lock() {
	for !h.TryLock() {
		time.Sleep(50 * time.Millisecond)
	}
}

// life is one process of a node.
type life struct {
	testcluster.Process
	ending atomic.Bool // set if the run itself ends the process, so that the end is no violation
}

// form starts the nodes, with TLS between them, and has them join the first.
func (c *cluster) form() {
	// Without a fixed limit, an injected global 429 would hold the rest of the run to 50 requests a second.
	const config = "bots: {default: {discord_api: %q, rest_per_second: %d}}\n"
	c.Config = c.File("botnode.yaml", fmt.Sprintf(config, c.Sim.APIURL(), rest.Unlimited))
	c.Program = testcluster.Program{Bot: testbot.Tally, Path: c.r.o.bin}
	if c.r.o.worker { // a deploy needs a token, and then all requests do
		c.Admin = rand.Text()
		c.Env = append(c.Env, "BOTNODE_ADMIN_TOKEN="+c.Admin)
	}
	for _, id := range names[:c.r.o.nodes] {
		c.nodes = append(c.nodes, c.newNode(id))
	}
	c.nodes[0].Args = append([]string{"--cluster-tls", "--bootstrap"}, c.workerArgs()...)
	for i, n := range c.nodes {
		if i > 0 {
			c.Must(c.invite(c.T.Context(), n, c.nodes[0]))
			n.Args = c.joinArgs(n)
		}
		c.start(n)
		wait.For(c.T, n.ID+" is a member", n.votes)
	}
}

func (c *cluster) newNode(id string) *node {
	n := &node{Node: c.New(id), client: c.Client(id)}
	n.clock = n.Dir + ".clock"
	n.token = n.Dir + ".token"
	n.Env = c.environment(n)
	if c.r.o.worker {
		c.newHome(n)
	}
	transport := n.client.HTTP.Transport.(*http.Transport)
	transport.DisableKeepAlives = false
	transport.MaxIdleConnsPerHost = clients
	n.client.HTTP.Timeout = 0
	c.T.Cleanup(transport.CloseIdleConnections)
	if c.r.o.disks {
		var err error
		n.disk, err = disklab.New(n.Dir+".disk", diskSize)
		c.Must(err)
		n.Dir = filepath.Join(n.disk.Dir, id)
	}
	return n
}

// environment returns the variables that turn on the features of the bot that this run uses.
func (c *cluster) environment(n *node) []string {
	variables := []string{testbot.PaymentsURL + "=" + c.r.payments.url}
	if c.r.o.keepsTime() {
		variables = append(variables, testbot.ClockFile+"="+n.clock)
	}
	if !c.r.o.worker {
		variables = append(variables, testbot.HasCommands+"="+n.ID)
	}
	return variables
}

// newHome gives a node an empty working directory.
func (c *cluster) newHome(n *node) {
	var err error
	if n.Home, err = os.MkdirTemp(c.Dir, n.ID+"-home-"); err != nil {
		c.r.violate("%v", err)
	}
}

// workerArgs returns the last flags of each node, which give it a worker. No node has the worker's code before the
// first deploy.
func (c *cluster) workerArgs() []string {
	if !c.r.o.worker {
		return nil
	}
	args := []string{"--files", dataFolder}
	if c.r.o.parts { // files would keep all parts on one node
		args = []string{"--worker-canary", canaryTime.String()}
	}
	if c.r.o.reruns {
		args = append(args, "--worker-reruns", "crash")
	}
	args = append(args, "--intents", "guilds,guild_members,guild_messages,message_content")
	return append(args, "--accept-deploys", "--", "scripted", codeFile)
}

// joinArgs returns the flags of a node that joins. The third node keeps its log in bbolt, the others in a WAL.
func (c *cluster) joinArgs(n *node) []string {
	args := []string{"--cluster-tls", "--join-token-file", n.token}
	for _, other := range c.nodes {
		if other != n {
			args = append(args, "--join", other.Addr)
		}
	}
	if n == c.nodes[2] {
		args = append(args, "--log-store", "bolt")
	}
	return append(args, c.workerArgs()...)
}

// invite gives a node a new join token, which a member makes.
func (c *cluster) invite(ctx context.Context, n, member *node) error {
	t, err := member.client.CreateJoinToken(ctx, 24*time.Hour)
	if err != nil {
		return err
	}
	return cmp.Or(os.WriteFile(n.token+".new", []byte(t.Token), 0o600), os.Rename(n.token+".new", n.token))
}

// votes returns nil once a node is a voter that is up to date.
func (n *node) votes() error {
	st, err := n.status(context.Background())
	voter := slices.ContainsFunc(st.Nodes, func(x api.Node) bool { return x.ID == n.ID && x.Voter && x.Fresh })
	return cmp.Or(err, wait.That(voter && st.Leader != nil && !st.Stale, "it is %s: %v", st.State, st.Problems))
}

// stop ends all processes. No violation is recorded after that.
func (c *cluster) stop() {
	c.closed.Store(true)
	for _, n := range c.nodes {
		c.kill(n)
	}
}

// close ends all processes, and takes their disks away.
func (c *cluster) close() {
	c.stop()
	c.wg.Wait()
	for _, n := range c.nodes {
		if n.disk != nil {
			c.Must(n.disk.Close())
		}
	}
}

// keep copies the nodes' logs into a folder. For real processes it also copies their data directories.
func (c *cluster) keep(dir string) (err error) {
	for _, n := range c.nodes {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, n.ID+".log"), []byte(n.proc().Log()), 0o600))
		if !c.r.o.virtual {
			err = errors.Join(err, os.CopyFS(filepath.Join(dir, n.ID), os.DirFS(n.Dir)))
		}
	}
	return err
}

func (c *cluster) byID(id string) *node {
	if i := slices.Index(names, id); i >= 0 {
		return c.nodes[i]
	}
	return nil
}

// start starts a node's process and watches it. If the process ends without the run's doing, that is a violation, and
// the node is started again.
func (c *cluster) start(n *node) {
	p, err := c.Spawn(n.Node)
	if err != nil {
		c.r.violate("%s can't be started: %v", n.ID, err)
		return
	}
	l := &life{Process: p}
	n.life.Store(l)
	if c.closed.Load() {
		c.kill(n)
	}
	c.wg.Go(func() {
		code, _ := p.Wait(context.Background()) // fails only with its context
		c.hasLostProcess.Store(true)
		if l.ending.Load() || c.r.leftRestoreUnfinished(n) {
			return
		}
		c.r.violate("%s has ended by itself with exit code %d: %s", n.ID, code, n.lastLines())
		time.Sleep(500 * time.Millisecond)
		if n.proc() == l {
			c.start(n)
		}
	})
}

// kill kills a node's process as kill -9 does.
func (c *cluster) kill(n *node) {
	if n.proc() != nil {
		n.ending().Close()
	}
}

// proc is the node's last process.
func (n *node) proc() *life { return n.life.Load() }

// ending marks the node's process as expected to end, and returns it.
func (n *node) ending() *life {
	l := n.proc()
	l.ending.Store(true)
	return l
}

// termLimit is how long a node may take to end after SIGTERM, whatever the state
// of the cluster.
const termLimit = 60 * time.Second

// term ends a node with SIGTERM.
func (c *cluster) term(n *node) {
	n.ending()
	c.signal(n, syscall.SIGTERM)
	c.endsWell(n, "SIGTERM")
}

// endsWell waits for a process that was asked to end. It is a violation if the process takes too long or ends with an
// error.
func (c *cluster) endsWell(n *node, after string) {
	ctx, cancel := context.WithTimeout(context.Background(), termLimit)
	defer cancel()
	switch code, err := n.proc().Wait(ctx); {
	case err != nil:
		c.r.violate("%s has not ended %v after %s", n.ID, termLimit, after)
		c.kill(n)
	case code != 0 && !c.r.leftRestoreUnfinished(n):
		c.r.violate("%s ended with exit code %d after %s: %s", n.ID, code, after, n.lastLines())
	}
}

func (c *cluster) signal(n *node, sig syscall.Signal) {
	if err := n.proc().Signal(sig); err != nil && !errors.Is(err, testproc.ErrEnded) {
		c.r.violate("%v to %s: %v", sig, n.ID, err)
	}
}

// status asks a node for all that it knows.
func (n *node) status(ctx context.Context) (api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return n.client.Status(ctx, true)
}

// lastLines returns the last five lines of the node's log.
func (n *node) lastLines() string {
	lines := slices.Collect(strings.Lines(n.proc().Log()))
	return strings.Join(lines[max(0, len(lines)-5):], "")
}
