//go:build unix

package execs_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/botlog"
	"github.com/botnode/botnode/internal/testkit/memlog"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
	"github.com/botnode/botnode/worker/execs"
)

const (
	bot = "b"
	// servingCopy is the id of the copy that runs release 1 in a new bed.
	servingCopy = 1
)

var (
	theWorker = fsm.ConsumerRef{Bot: bot, Consumer: fsm.WorkerConsumer}
	script    = api.ExecOptions{Command: []string{"node", "script.js"}}
	errNoLead = errors.New("no leader answers")
)

// bed is the runner of the node joe on a real state, in which release 1 serves with replicated files. It stands for
// the runner's cluster, its supervisor and the keeper of its files.
type bed struct {
	*testing.T
	node   *memlog.Node
	runner *execs.Runner
	router *execs.Router
	// launched has the commands that have started, until the test takes them.
	launched chan *process
	// hasStreams gives each command its own descriptors. That needs the real clock: see newBedWithStreams.
	hasStreams bool

	isCutOff atomic.Bool
	keys     atomic.Int32 // counts those that aren't revoked

	mu     sync.Mutex // guards what follows
	faults faults
	steps  []string
	kept   []botlog.Line
}

// faults say what goes wrong. The zero value has none.
type faults struct {
	// lost is the kind of command that never reaches the log, and unanswered the kind that does but seems to fail.
	lost, unanswered fsm.Kind
	// inFlight is a command that the leader has proposed. It is committed just before the node's next proposal.
	inFlight fsm.Command
	// meanwhile is called while the answer to a proposal is under way.
	meanwhile func()
	// commit takes the place of the commit of the files, if it is set.
	commit func(context.Context) error
}

// onVirtualClock runs a test with a bed whose commands print nothing. A goroutine that outlives the bed fails the test.
func onVirtualClock(t *testing.T, test func(*bed)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(newBed(t)) })
}

// newBedWithStreams is on the real clock, because a goroutine that reads a pipe stops a virtual one. Its tests wait
// only for bytes, and for no timer.
func newBedWithStreams(t *testing.T) *bed {
	b := newBed(t)
	b.hasStreams = true
	return b
}

func newBed(t *testing.T) *bed {
	b := &bed{T: t, node: memlog.NewNode(t, bot), launched: make(chan *process, fsm.MaxExecs)}
	b.must(&fsm.SetUpWorker{Bot: bot, WorkerSetup: fsm.WorkerSetup{
		Node: b.Self(), Supervisor: 1, Paths: []string{"data"}, AcceptsDeploys: true, NeedsRelease: true,
	}})
	b.offer(servingCopy)
	b.deploy("")
	b.must(&fsm.BeginCopy{ConsumerRef: theWorker, ID: servingCopy})
	b.must(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: servingCopy, State: fsm.CopyReady})
	b.offer(servingCopy + 1)

	b.runner = execs.New(execs.Options{
		Cluster: b, Bot: bot, Run: b.launch, NewKey: b.newKey, CommitFiles: b.commitFiles, KeepOutput: b.keep,
		Logger: zap.NewNop(),
	})
	b.router = &execs.Router{Self: b.Self().ID, Runner: b.runner}
	var loop sync.WaitGroup
	loop.Go(func() { b.runner.Run(t.Context()) })
	t.Cleanup(func() {
		loop.Wait()
		b.check(b.runner.Close())
		if left := b.keys.Load(); left != 0 {
			t.Errorf("%d keys outlive their commands", left)
		}
	})
	return b
}

func (b *bed) offer(id uint64) {
	b.must(&fsm.Offer{ConsumerRef: theWorker, Copy: fsm.Copy{ID: id, Node: b.Self(), Supervisor: 1, Exclusive: true}})
}

// deploy adds a release, and has it installed. migrate is the command of its migration, or "". It is the only function
// that builds a release.
func (b *bed) deploy(migrate string) (number, id uint64) {
	b.Helper()
	cmd := fsm.WriteFiles{Bot: bot, To: fsm.ToRelease, Migrate: migrate, Wait: fsm.NoWait}
	var base fileset.Set
	b.withBot(func(state *fsm.Bot) { base, cmd.Rev = state.Base(fsm.ToRelease) })
	cmd.ID = 100 + cmd.Rev
	code := &fileset.File{Path: "bot.js", Contents: fileset.Of(fmt.Append(nil, cmd.ID))}
	for write := range cmd.Commands(base, fileset.Set{}.With(fileset.Changes{code.Path: code})) {
		number = b.must(write).Version
	}
	done := fsm.Install{State: fsm.InstallDone, Seq: cmd.ID}
	b.must(&fsm.ReportInstall{Bot: bot, Node: b.Self(), Release: number, ID: cmd.ID, Install: done})
	return number, cmd.ID
}

func (b *bed) endServingCopy() {
	b.must(&fsm.UpdateCopy{ConsumerRef: theWorker, ID: servingCopy, State: fsm.CopyGone})
}

// refuseFiles records that the node can't replicate the files any more.
func (b *bed) refuseFiles(why string) {
	claim := &fsm.ClaimFiles{Bot: bot, Node: b.Self(), Claim: 1, Unreplicated: why}
	b.withBot(func(state *fsm.Bot) { claim.Rev = state.Files.Rev })
	b.must(claim)
}

func (b *bed) must(cmd fsm.Command) fsm.Result {
	b.Helper()
	return b.node.Must(b, cmd)
}

func (b *bed) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) withBot(f func(*fsm.Bot)) { b.View(func(s *fsm.State) { f(s.Bot(bot)) }) }

func (b *bed) listed() (all []fsm.Exec) {
	b.withBot(func(state *fsm.Bot) { all = state.Execs() })
	return all
}

func (b *bed) awaitEmptyList() {
	b.Helper()
	wait.Until(b, "the state lists no exec", func() bool { return len(b.listed()) == 0 })
}

func (b *bed) setFaults(f faults) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = f
}

func (b *bed) currentFaults() faults {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.faults
}

// note records a step. The repeat of a proposal doesn't count as one.
func (b *bed) note(step string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	isRepeat := strings.HasPrefix(step, "*fsm.") && slices.Contains(b.steps, step)
	if !isRepeat {
		b.steps = append(b.steps, step)
	}
}

// wantSteps compares the commands in the log, the signals and the commits of files that the runner has caused.
func (b *bed) wantSteps(want string) {
	b.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if got := strings.ReplaceAll(strings.Join(b.steps, ", "), "*fsm.", ""); got != want {
		b.Fatalf("the steps are %q, want %q", got, want)
	}
}

// signals returns those of the steps that have reached a command's processes.
func (b *bed) signals() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	isOther := func(step string) bool { return step != "pause" && step != "resume" && !strings.HasPrefix(step, "SIG") }
	return strings.Join(slices.DeleteFunc(slices.Clone(b.steps), isOther), ", ")
}

// View implements execs.Cluster, as do Changed, Self, Fresh, Sync and Apply.
func (b *bed) View(f func(*fsm.State)) uint64 { return b.node.View(f) }
func (b *bed) Changed() <-chan struct{}       { return b.node.Changed() }
func (b *bed) Self() fsm.NodeRef              { return b.node.Self() }
func (b *bed) Fresh() bool                    { return !b.isCutOff.Load() }

func (b *bed) Sync(ctx context.Context) error {
	if !b.Fresh() {
		return errNoLead
	}
	return ctx.Err()
}

func (b *bed) Apply(ctx context.Context, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	var cmd fsm.Command
	b.View(func(s *fsm.State) { cmd = build(s) })
	f := b.currentFaults()
	if !b.Fresh() || fsm.KindOf(cmd) == f.lost || ctx.Err() != nil {
		return fsm.Result{}, errNoLead
	}
	b.note(fmt.Sprintf("%T", cmd))
	if f.inFlight != nil {
		_, _ = b.node.Apply(ctx, func(*fsm.State) fsm.Command { return f.inFlight }) // a repeat is refused
	}
	res, err := b.node.Apply(ctx, func(*fsm.State) fsm.Command { return cmd })
	if f.meanwhile != nil {
		f.meanwhile()
	}
	if fsm.KindOf(cmd) == f.unanswered {
		return fsm.Result{}, errNoLead
	}
	return res, err
}

func (b *bed) newKey(_ context.Context, name string) (key string, revoke func()) {
	b.keys.Add(1)
	return "key of " + name, func() { b.keys.Add(-1) }
}

func (b *bed) commitFiles(ctx context.Context) error {
	b.note("commit")
	if commit := b.currentFaults().commit; commit != nil {
		return commit(ctx)
	}
	return nil
}

func (b *bed) keep(_ string, lines ...botlog.Line) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.kept = append(b.kept, lines...)
}

// pass lets virtual time go by, in which no client asks anything.
func (b *bed) pass(d time.Duration) {
	b.check(pause.For(b.Context(), d))
	synctest.Wait()
}

// client is the user's side of an exec.
type client struct {
	*bed
	through *execs.Router
	exec    api.Exec
	next    uint64
	printed map[string]string // by stream
}

func (b *bed) clientOf(through *execs.Router, exec api.Exec) *client {
	return &client{bed: b, through: through, exec: exec, printed: map[string]string{}}
}

func (b *bed) start(o api.ExecOptions) *client {
	b.Helper()
	exec, err := b.router.Start(b.Context(), b.Self().ID, o)
	b.check(err)
	return b.clientOf(b.router, exec)
}

// peek asks for the output from a chunk on, and doesn't wait.
func (c *client) peek(after uint64) api.ExecOutput {
	c.Helper()
	out, err := c.through.Output(c.Context(), c.exec, after, false)
	c.check(err)
	return out
}

// read waits for the next output, and adds it to c.printed.
func (c *client) read() api.ExecOutput {
	c.Helper()
	out, err := c.through.Output(c.Context(), c.exec, c.next, true)
	c.check(err)
	for _, chunk := range out.Chunks {
		c.printed[chunk.Stream] += string(chunk.Data)
	}
	c.next = out.Next
	return out
}

// follow reads as `botnode exec` does, for a time in which the exec must not end.
func (c *client) follow(d time.Duration) {
	c.Helper()
	for began := time.Now(); time.Since(began) < d; {
		if end := c.read().End; end != nil {
			c.Fatalf("after %v, the exec has ended: %+v", time.Since(began), *end)
		}
	}
}

// wantEnd reads the output to its end.
func (c *client) wantEnd(want api.ExecEnd) {
	c.Helper()
	var end *api.ExecEnd
	wait.Until(c, "the end of the exec", func() bool {
		end = c.read().End
		return end != nil
	})
	if *end != want {
		c.Fatalf("the end is %+v, want %+v", *end, want)
	}
}

func (c *client) send(in api.ExecInput) api.ExecTaken {
	c.Helper()
	taken, err := c.through.Input(c.Context(), c.exec, in)
	c.check(err)
	return taken
}
