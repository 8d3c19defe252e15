//go:build unix

package releases

import (
	"context"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker"
	"github.com/botnode/botnode/worker/link"
)

const token = "the-token-of-the-bot"

// files are contents by path. "->" begins a link's target.
type files map[string]string

func (fs files) set() fileset.Set {
	changes := fileset.Changes{}
	for name, text := range fs {
		text, isLink := strings.CutPrefix(text, "->")
		changes[name] = &fileset.File{Path: name, Contents: fileset.Of([]byte(text))}
		if isLink {
			changes[name].Kind = fileset.Link
		} else if strings.HasPrefix(text, "#!") {
			changes[name].Kind = fileset.Executable
		}
	}
	return fileset.Set{}.With(changes)
}

// bed is an installer on a real state. Commands find the home in $H, and programs in its bin.
type bed struct {
	*testing.T
	node     *memlog.Node
	home     string
	command  []string
	env      []string // further variables of the node
	in       *Installer
	stop     func()
	timeout  time.Duration
	hasState atomic.Bool
}

func newBed(t *testing.T) *bed {
	t.Parallel()
	b := &bed{T: t, node: memlog.NewNode(t, "b"), home: t.TempDir(), stop: func() {}, timeout: time.Minute}
	b.command = []string{"node", "bot.js"}
	t.Cleanup(func() { b.stop() })
	b.tool("node", `cat "$H/version"`)
	b.restart()
	return b
}

func (b *bed) restart() {
	b.stop()
	b.forget()
	b.in = New(Options{
		Cluster: b.node,
		Worker: worker.Options{
			Command: b.command, Dir: b.home, Logger: zap.NewNop(),
			Settings: link.Settings{Bot: "b", Files: []string{"data"}},
			Environment: (&worker.Environment{Token: token, Variables: append(os.Environ(), "H="+b.home,
				"PATH="+b.home+"/bin:"+os.Getenv("PATH"), "DISCORD_TOKEN="+token, "NPM_TOKEN=s3cret-of-npm")}).With(b.env),
		},
		Refusal: func(string, *fsm.Release, *fsm.Release) string {
			if b.hasState.Load() {
				return `the bot has changed "bot.db", "xp.json"`
			}
			return ""
		},
		times: times{b.timeout, 20 * time.Millisecond, 20 * time.Millisecond, time.Second, 10 * time.Millisecond},
	})
	b.in.store.spaceOf = b.space
	ctx, cancel := context.WithCancel(b.Context())
	var wg sync.WaitGroup
	wg.Go(func() { b.in.Run(ctx) })
	b.stop = func() {
		cancel()
		wg.Wait()
	}
}

// space is that of a disk of 10 GiB. The file "free" in the home may say how many MiB are free.
func (b *bed) space(string) (disk.Space, bool) {
	free, err := strconv.ParseUint(read(b.home, "free"), 10, 32)
	if err != nil {
		free = 5 << 10
	}
	return disk.Space{Free: free << 20, Total: 10 << 30}, true
}

// forget has the state lose the node's reports, as at a restore.
func (b *bed) forget() {
	var generation uint64
	b.node.View(func(s *fsm.State) { generation = s.Generation })
	b.node.Must(b, &fsm.Renew{Generation: generation + 1})
	b.node.Must(b, &fsm.Up{Node: b.node.Self()})
	setup := fsm.WorkerSetup{Node: b.node.Self(), Supervisor: 1, AcceptsDeploys: true, NeedsRelease: true}
	setup.Paths = []string{"data"}
	b.node.Must(b, &fsm.SetUpWorker{Bot: "b", WorkerSetup: setup})
	b.node.Must(b, &fsm.Offer{
		ConsumerRef: fsm.ConsumerRef{Bot: "b", Consumer: fsm.WorkerConsumer},
		Copy:        fsm.Copy{ID: rand.Uint64(), Node: b.node.Self(), Supervisor: 2},
	})
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) write(dir, name, text string) {
	b.must(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
	b.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
}

// tool keeps forks out meanwhile: a child that inherits the open file would keep it from being run.
func (b *bed) tool(name, script string) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	b.write(b.home, "bin/"+name, "#!/bin/sh\n"+script)
}

func read(dir, name string) string {
	raw, _ := os.ReadFile(filepath.Join(dir, name))
	return strings.TrimSpace(string(raw))
}

func (b *bed) expect(dir string, want files) {
	b.Helper()
	for name, text := range want {
		if got := read(dir, name); got != text {
			b.Errorf("%s has %q, want %q", name, got, text)
		}
	}
}

func (b *bed) send(fs files, info fsm.ReleaseInfo) (number uint64) {
	cmd := fsm.WriteFiles{Bot: "b", To: fsm.ToRelease, ID: rand.Uint64(), Release: info}
	var base fileset.Set
	b.in.withBot(func(bot *fsm.Bot) { base, cmd.Rev = bot.Base(fsm.ToRelease) })
	for write := range cmd.Commands(base, fs.set()) {
		number = b.node.Must(b, write).Version
	}
	return number
}

func (b *bed) await(number uint64, state fsm.InstallState) (got fsm.Install) {
	b.Helper()
	wait.Within(b, "the install is "+state.String(), time.Minute, func() error {
		got = b.in.view().installs[number]
		return wait.That(got.State == state, "%+v", got)
	})
	return got
}

func (b *bed) place(number uint64) worker.Place {
	b.Helper()
	b.await(number, fsm.InstallDone)
	at := worker.Place{Release: number}
	run, err := b.in.Open(b.Context(), &at)
	b.must(err)
	run.Close(b.Context(), false)
	return at
}

// deploy returns the release's folder.
func (b *bed) deploy(fs files, info fsm.ReleaseInfo) string {
	b.Helper()
	return b.place(b.send(fs, info)).Dir
}
