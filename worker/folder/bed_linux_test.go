package folder

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/files"
	"github.com/botnode/botnode/worker/link"
)

var consumer = fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer}

// cluster is a real state without Raft.
type cluster struct {
	*memlog.Node
	// beforeCommit is called before each proposal of the replication.
	beforeCommit atomic.Pointer[func()]
	syncErr      error
	// onSync is called at each Sync, which is when a node that doesn't lead is sure to have applied its proposals.
	onSync func()
}

func (c *cluster) Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error) {
	if before := c.beforeCommit.Load(); before != nil {
		(*before)()
	}
	return c.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
}

func (c *cluster) Sync(context.Context) error {
	if c.onSync != nil {
		c.onSync()
	}
	return c.syncErr
}

// bed is a node's folder, with the test in the place of the supervisor and of the bot. Its methods take lists of files
// as words of the form name=text. Its releases have nothing to install, so no process is started.
type bed struct {
	*testing.T
	cluster  *cluster
	home     string
	settings link.Settings
	paths    files.Paths
	folder   *Folder
	kill     func()
}

func newBed(t *testing.T, homeFiles string, replicated ...string) *bed {
	t.Parallel()
	b := &bed{
		T: t, cluster: &cluster{Node: memlog.NewNode(t, "b")}, kill: func() {},
		settings: link.Settings{Bot: "b", AcceptsDeploys: true},
	}
	var err error
	b.home, err = filepath.EvalSymlinks(t.TempDir())
	b.must(err)
	b.writeAt(b.home, homeFiles, time.Now().Add(-time.Hour))
	b.paths, err = files.ParsePaths(b.home, replicated)
	b.must(err)
	t.Cleanup(func() { b.kill() })
	b.restart()
	return b
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// restart replaces the Folder without closing its runs, as after a kill of the node.
func (b *bed) restart() {
	b.Helper()
	b.kill()
	b.endCopies()
	w := worker.Options{Command: []string{"bot"}, Dir: b.home, Settings: b.settings, Logger: zap.NewNop()}
	f, err := New(Options{Cluster: b.cluster, Files: b.paths, Survey: true}, &w)
	b.must(err)
	b.folder = f
	b.cluster.Must(b, &fsm.SetUpWorker{Bot: "b", WorkerSetup: fsm.WorkerSetup{
		Node: b.cluster.Self(), Supervisor: 1, AcceptsDeploys: w.Settings.AcceptsDeploys,
		Paths: w.Settings.Files, HasFiles: w.Settings.HasFiles,
	}})
	b.offer()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f.Run(ctx) })
	b.kill = func() {
		cancel()
		running.Wait()
		b.must(f.Close())
	}
}

func (b *bed) view(f func(*fsm.Bot)) { b.cluster.View(func(s *fsm.State) { f(s.Bot("b")) }) }

func (b *bed) copies() (all []fsm.Copy) {
	b.view(func(bot *fsm.Bot) {
		w, _ := bot.Consumer(fsm.WorkerConsumer)
		all = append(all, w.Copies...)
	})
	return all
}

func (b *bed) offer() {
	cp := fsm.Copy{ID: rand.Uint64(), Node: b.cluster.Self(), Supervisor: 1}
	b.cluster.Must(b, &fsm.Offer{ConsumerRef: consumer, Copy: cp})
}

func (b *bed) endCopies() {
	for _, cp := range b.copies() {
		b.cluster.Must(b, &fsm.UpdateCopy{ConsumerRef: consumer, ID: cp.ID, State: fsm.CopyGone})
	}
}

func (b *bed) releases() (rs fsm.Releases) {
	b.view(func(bot *fsm.Bot) { rs = bot.Releases })
	return rs
}

// send deploys a release, and returns the node's last report of it.
func (b *bed) send(words string, cmd fsm.WriteFiles) (got fsm.Install) {
	b.Helper()
	changes := fileset.Changes{}
	for word := range strings.FieldsSeq(words) {
		name, text, _ := strings.Cut(word, "=")
		changes[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
	}
	cmd.Bot, cmd.To, cmd.ID = "b", fsm.ToRelease, rand.Uint64()
	var base fileset.Set
	b.view(func(bot *fsm.Bot) { base, cmd.Rev = bot.Base(fsm.ToRelease) })
	var number uint64
	for write := range cmd.Commands(base, fileset.Set{}.With(changes)) {
		number = b.cluster.Must(b, write).Version
	}
	wait.Until(b, "the install has a result", func() bool {
		b.view(func(bot *fsm.Bot) {
			n, _ := bot.WorkerNode(b.cluster.Self())
			got = n.Installs[number]
		})
		return got.State >= fsm.InstallDone
	})
	return got
}

func (b *bed) deploy(words string) {
	b.Helper()
	if got := b.send(words, fsm.WriteFiles{}); got.State != fsm.InstallDone {
		b.Fatalf("the deploy of %s: %s", words, got.Why)
	}
}

func (b *bed) rollBack(release uint64) {
	b.Helper()
	b.cluster.Must(b, &fsm.Rollback{Bot: "b", Rev: b.releases().Rev, Release: release})
	wait.Until(b, "the release is current", func() bool { return b.releases().Current == release })
}

// place returns the place of the next copy, as the supervisor has it before Open.
func (b *bed) place() *worker.Place {
	replicated := worker.ReplicatedPaths(b.cluster, &b.settings)
	return &worker.Place{Release: b.releases().Current, Dir: b.home, Files: replicated, Overlap: b.settings.Overlap}
}

// start opens the folder for a copy that then serves. It returns the copy's folder, and the function that ends it.
func (b *bed) start() (dir string, end func()) {
	b.Helper()
	b.endCopies()
	b.offer()
	at := b.place()
	run, err := b.folder.Open(b.Context(), at)
	b.must(err)
	b.cluster.Must(b, &fsm.UpdateCopy{ConsumerRef: consumer, ID: b.copies()[0].ID, State: fsm.CopyReady})
	return at.Dir, func() { run.Close(b.Context(), false) }
}

func (b *bed) writeAt(dir, words string, at time.Time) {
	b.Helper()
	for word := range strings.FieldsSeq(words) {
		name, text, _ := strings.Cut(word, "=")
		name = filepath.Join(dir, name)
		b.must(os.MkdirAll(filepath.Dir(name), 0o755))
		b.must(os.WriteFile(name, []byte(text), 0o644))
		b.must(os.Chtimes(name, at, at))
	}
}

func (b *bed) write(dir, words string) {
	b.Helper()
	b.writeAt(dir, words, time.Now())
}

// describe returns a file as a word. A link has an @ after its name, and a missing file has only its name.
func describe(dir, name string) string {
	at := filepath.Join(dir, name)
	if _, err := os.Readlink(at); err == nil {
		name += "@"
	}
	if text, err := os.ReadFile(at); err == nil {
		return name + "=" + string(text)
	}
	return name
}

// has asserts some files of a folder.
func (b *bed) has(dir, words string) {
	b.Helper()
	for word := range strings.FieldsSeq(words) {
		name, _, _ := strings.Cut(word, "=")
		if got := describe(dir, strings.TrimSuffix(name, "@")); got != word {
			b.Errorf("%s has %s, want %s", dir, got, word)
		}
	}
}

func (b *bed) committed(name string) (text string) {
	b.view(func(bot *fsm.Bot) { text = string(bot.Files.Set.Contents(name).Bytes()) })
	return text
}
