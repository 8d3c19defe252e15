package files

import (
	"bufio"
	"context"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

// texts are files by their paths.
type texts = map[string]string

// cluster is a real state without Raft.
type cluster struct {
	t       testing.TB
	machine *fsm.Machine
	mu      sync.Mutex
	bytes   atomic.Int64 // of the log
	// hook stands between a keeper and the log.
	hook atomic.Pointer[func(cmd fsm.Command, apply func()) error]
}

var consumer = fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer}

func newCluster(t testing.TB) *cluster { return clusterUnder(t, fsm.KnownRules) }

func clusterUnder(t testing.TB, rules uint64) *cluster {
	c := &cluster{t: t, machine: fsm.NewMachine()}
	c.must(&fsm.Init{ClusterID: "c"}, &fsm.Rules{N: rules}, &fsm.Configure{Bot: "b", Config: []byte("{}")})
	return c
}

func (c *cluster) apply(cmd fsm.Command) fsm.Result {
	c.mu.Lock()
	defer c.mu.Unlock()
	var raw []byte
	index := c.View(func(s *fsm.State) { raw = fsm.Encode(s.Generation, cmd) })
	c.bytes.Add(int64(len(raw)))
	return c.machine.Apply(index+1, fsm.EncodeBatch([][]byte{raw})).([]fsm.Result)[0]
}

func (c *cluster) must(cmds ...fsm.Command) {
	c.t.Helper()
	for _, cmd := range cmds {
		if res := c.apply(cmd); res.Code != fsm.OK {
			c.t.Fatalf("%T: %+v", cmd, res)
		}
	}
}

func (c *cluster) intercept(hook func(cmd fsm.Command, apply func()) error) { c.hook.Store(&hook) }

func (c *cluster) View(f func(*fsm.State)) uint64 {
	c.machine.View(func(_ uint64, s *fsm.State) { f(s) })
	return c.machine.Index()
}

func (c *cluster) Changed() <-chan struct{}   { return c.machine.Changed() }
func (c *cluster) Sync(context.Context) error { return nil }

func (c *cluster) Apply(context.Context, func(*fsm.State) fsm.Command) (fsm.Result, error) {
	panic("it costs a round trip")
}

func (c *cluster) Propose(_ context.Context, cmd fsm.Command) (res fsm.Result, err error) {
	if hook := c.hook.Load(); hook != nil {
		err = (*hook)(cmd, func() { res = c.apply(cmd) })
		return res, err
	}
	return c.apply(cmd), nil
}

func (c *cluster) files() (f fsm.Files) {
	c.View(func(s *fsm.State) { f = s.Bot("b").Files })
	return f
}

func (c *cluster) committed() texts {
	all := texts{}
	for f := range c.files().Set.All() {
		if !isFolder(f) {
			all[f.Path] = string(f.Bytes())
		}
	}
	return all
}

func (c *cluster) endCopies() {
	var ends []fsm.Command
	c.View(func(s *fsm.State) {
		w, _ := s.Bot("b").Consumer(fsm.WorkerConsumer)
		for _, cp := range w.Copies {
			ends = append(ends, &fsm.UpdateCopy{ConsumerRef: consumer, ID: cp.ID, State: fsm.CopyGone})
		}
	})
	c.must(ends...)
}

func (c *cluster) put(file *fileset.File) {
	cmd := fsm.WriteFiles{Bot: "b", To: fsm.ToPut, Rev: c.files().PutRev, ID: randomID()}
	for write := range cmd.Commands(fileset.Set{}, fileset.Set{}.With(fileset.Changes{file.Path: file})) {
		c.must(write)
	}
}

type node struct {
	*cluster
	*Keeper
	id, home string
	logs     *observer.ObservedLogs
}

// node has no cuts in the background.
func (c *cluster) node(id string, values ...string) *node {
	n := &node{cluster: c, id: id, home: resolve(c.t.TempDir())}
	paths, err := ParsePaths(n.home, values)
	check(c.t, err)
	core, logs := observer.New(zap.InfoLevel)
	n.Keeper, n.logs = New(Options{Cluster: n, Bot: "b", Home: n.home, Paths: paths, Logger: zap.New(core)}), logs
	n.o.times.tick = time.Hour
	c.t.Cleanup(func() { _ = n.Close() })
	setup := fsm.WorkerSetup{Node: n.Self(), Supervisor: 1, Paths: paths.Names(), HasFiles: true, AcceptsDeploys: true}
	c.must(&fsm.Up{Node: n.Self()}, &fsm.SetUpWorker{Bot: "b", WorkerSetup: setup})
	return n
}

// running returns a node of a new cluster, whose worker has started with files in data.
func running(t testing.TB, files texts) (*node, worker.Run) {
	n := newCluster(t).node("joe", "data")
	n.write(files)
	return n, n.start("")
}

func (n *node) Self() fsm.NodeRef { return fsm.NodeRef{ID: n.id, Inc: 1} }

func (n *node) tryStart(ctx context.Context, dir string) (worker.Run, error) {
	n.endCopies()
	n.must(&fsm.Offer{ConsumerRef: consumer, Copy: fsm.Copy{ID: randomID(), Node: n.Self(), Supervisor: 1}})
	return n.Open(ctx, &worker.Place{Dir: n.at(dir), Files: n.replicated()})
}

func (n *node) replicated() []string {
	return worker.ReplicatedPaths(n, &link.Settings{Bot: "b", Files: n.o.Paths.Names()})
}

func (n *node) start(dir string) worker.Run {
	n.t.Helper()
	check(n.t, os.MkdirAll(n.at(dir), 0o700))
	r, err := n.tryStart(n.t.Context(), dir)
	check(n.t, err)
	return r
}

func (n *node) crash() {
	_ = n.Close()
	n.Keeper = New(n.o)
}

func (n *node) at(path string) string { return filepath.Join(n.home, path) }

func (n *node) write(files texts) {
	n.t.Helper()
	for path, text := range files {
		check(n.t, os.MkdirAll(filepath.Dir(n.at(path)), 0o755))
		check(n.t, os.WriteFile(n.at(path), []byte(text), 0o644))
	}
}

func (n *node) sh(script string) {
	n.t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = n.home
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func (n *node) disk(pattern string) texts {
	all := texts{}
	dirs, _ := filepath.Glob(n.at(pattern))
	for _, dir := range dirs {
		check(n.t, fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				b, _ := os.ReadFile(filepath.Join(dir, path))
				all[path] = string(b)
			}
			return err
		}))
	}
	return all
}

func (n *node) aside() texts { return n.disk(worker.AsideDir + "/*") }

func (n *node) logged(code string) int { return n.logs.FilterField(zap.String("code", code)).Len() }

// commits checks what the cluster has after a Commit.
func (n *node) commits(want texts) {
	n.t.Helper()
	check(n.t, n.Commit(n.t.Context()))
	same(n.t, n.committed(), want)
}

// holds checks that a Commit doesn't return soon.
func (n *node) holds() {
	n.t.Helper()
	if n.Commit(soon(n.t)) == nil {
		n.t.Fatal("the answer wasn't held")
	}
}

func soon(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func same(t testing.TB, got, want texts) {
	t.Helper()
	if !maps.Equal(got, want) {
		t.Fatalf("got %.80q, want %.80q", got, want)
	}
}

// program is a real process.
type program struct {
	cmd   *exec.Cmd
	lines *bufio.Scanner
	dead  atomic.Bool
}

func (n *node) python(r worker.Run, script string) *program {
	p := &program{cmd: exec.Command("python3", "-uc", script)}
	if p.cmd.Err != nil {
		n.t.Skipf("the program that writes the files needs Python 3: %v", p.cmd.Err)
	}
	p.cmd.Dir, p.cmd.Stderr = r.(*run).dir, os.Stderr
	out, err := p.cmd.StdoutPipe()
	check(n.t, err)
	p.lines = bufio.NewScanner(out)
	check(n.t, p.cmd.Start())
	n.t.Cleanup(p.kill)
	r.Started(p)
	return p
}

func (p *program) Pause()  { _ = p.cmd.Process.Signal(syscall.SIGSTOP) }
func (p *program) Resume() { _ = p.cmd.Process.Signal(syscall.SIGCONT) }

func (*program) Terminated() time.Time { return time.Time{} }

func (p *program) Group() int {
	if p.dead.Load() {
		return 0
	}
	return p.cmd.Process.Pid
}

func (p *program) kill() {
	_ = p.cmd.Process.Kill()
	_ = p.cmd.Wait()
	p.dead.Store(true)
}
