//go:build unix

package integration

import (
	"fmt"
	"log"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/botnode/botnode"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/testkit/testbot"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	restartDelay   = time.Second // RestartSec of botnode.service
	commandEvery   = 200 * time.Millisecond
	innocentTakes  = 3 * commandEvery // so that each crash interrupts some
	secretPassword = "correct-horse-battery"
	usualError     = "Something went wrong. Error ID: "
)

// crashingBot has handlers that crash or end their process, and the command /work, which doesn't.
var crashingBot = testbot.Bot{Name: "crashing", New: func(p *testbot.Process) *botnode.Bot {
	b := botnode.New()
	var settings struct{ Password string }
	b.Settings(&settings)
	explode := func() { panic("refused: " + settings.Password + " " + p.Getenv("BOTNODE_TOKEN")) }
	crash := func() error {
		go explode()
		select {}
	}
	add := func(name string, handle func(*botnode.Interaction) error) {
		botnode.Slash(b, name, "A test", func(i *botnode.Interaction, _ struct{}) error { return handle(i) })
	}
	add("work", func(i *botnode.Interaction) error {
		if err := pause.For(i, innocentTakes); err != nil {
			return err
		}
		if err := i.KV().Add("worked", 1); err != nil {
			return err
		}
		return i.Announcef("done")
	})
	add("at-once", func(*botnode.Interaction) error { return crash() })
	add("deferred", func(i *botnode.Interaction) error {
		if err := i.Defer(false); err != nil {
			return err
		}
		if err := pause.For(i, 3500*time.Millisecond); err != nil {
			return err
		}
		return crash()
	})
	add("fatal", func(*botnode.Interaction) error {
		new(sync.Mutex).Unlock()
		return nil
	})
	add("overflow", func(*botnode.Interaction) error {
		debug.SetMaxStack(1 << 20)
		var descend func(int) int
		descend = func(depth int) int { return descend(depth+1) + 1 }
		return fmt.Errorf("returned from depth %d", descend(0))
	})
	add("log-fatal", func(*botnode.Interaction) error {
		log.Fatalf("can't log in with %s", settings.Password) //nolint:revive // the crash is the subject
		return nil
	})
	add("exit", func(i *botnode.Interaction) error {
		if err := i.Defer(false); err != nil {
			return err
		}
		p.Exit(1)
		return nil
	})
	add("returned", func(i *botnode.Interaction) error {
		go func() {
			<-time.After(2 * time.Second)
			explode()
		}()
		return i.Announcef("done")
	})
	botnode.OnRaw(b, "chat", "MESSAGE_CREATE", func(c *botnode.Context) error {
		if word, _ := testbot.Words(c); word == "!crash" {
			return crash()
		}
		return nil
	})
	return b
}}

// supervised is a cluster of crashingBot whose nodes are restarted as under systemd, while users run /work.
type supervised struct {
	*cluster
	innocents []sim.ID
	lastSent  time.Time
	downSince map[string]time.Time
	deaths    int
	mostDown  int // how many nodes were down at once
	expired   int // how many commands have expired for lack of a majority
}

func newSupervised(t *testing.T, nodes int, env ...string) *supervised {
	t.Helper()
	c := newCluster(t, testcluster.Options(1))
	c.Env = append(c.Env, env...)
	c.Program.Bot = crashingBot
	config := c.File("botnode.yaml", "app:\n  password: "+secretPassword+"\n")
	c.Start("n0", "--bootstrap", "--config", config)
	for i := 1; i < nodes; i++ {
		c.Join(c.Start(fmt.Sprint("n", i), "--config", config).ID, "n0")
	}
	c.WaitReady()
	return &supervised{cluster: c, downSince: map[string]time.Time{}}
}

func (s *supervised) use(command string) sim.ID {
	s.T.Helper()
	sent, err := s.Sim.Interact(sim.Interact{Name: command})
	s.Must(err)
	return sent.ID
}

// runUntil restarts nodes and sends /work, until all nodes run and done returns true.
func (s *supervised) runUntil(what string, done func() bool) {
	s.T.Helper()
	wait.Until(s.T, what, func() bool {
		if time.Since(s.lastSent) >= commandEvery {
			s.lastSent = time.Now()
			s.innocents = append(s.innocents, s.use("work"))
		}
		for id, n := range s.Nodes {
			since, isDown := s.downSince[id]
			if isDown && time.Since(since) >= restartDelay {
				delete(s.downSince, id)
				s.Launch(n)
			} else if !isDown && !n.Proc.Alive() {
				s.downSince[id] = time.Now()
				s.deaths++
			}
		}
		s.mostDown = max(s.mostDown, len(s.downSince))
		return len(s.downSince) == 0 && done()
	})
}

// work has users run ten more commands.
func (s *supervised) work() {
	s.T.Helper()
	goal := len(s.innocents) + 10
	s.runUntil("ten more commands", func() bool { return len(s.innocents) >= goal })
}

// answers returns what the user of a command was told, without the placeholders of deferrals.
func (s *supervised) answers(command sim.ID) (texts []string) {
	for _, p := range s.Sim.Ledger().Posted() {
		if p.Interaction == command && p.Content != "" && p.Content != "…" {
			texts = append(texts, p.Content)
		}
	}
	return texts
}

// dropExpired removes from the innocents each command that was sent before a time and got no first answer. Without a
// majority, no node defers a command.
func (s *supervised) dropExpired(before time.Time) {
	for _, record := range s.Sim.Ledger().Interactions() {
		if !record.Acked && record.At.Before(before) {
			s.innocents = slices.DeleteFunc(s.innocents, func(id sim.ID) bool { return id == record.ID })
			s.expired++
		}
	}
}

func (s *supervised) innocentsAreDone() {
	s.T.Helper()
	defer func() {
		for _, record := range s.Sim.Ledger().Interactions() {
			if !record.Acked {
				s.T.Logf("/%s of %s got no first answer in time", record.Name, record.At.Format(time.StampMilli))
			}
		}
	}()
	for i, id := range s.innocents {
		wait.For(s.T, fmt.Sprintf("/work %d of %d is answered", i+1, len(s.innocents)), func() error {
			return wait.That(slices.Equal(s.answers(id), []string{"done"}), "its answers are %q", s.answers(id))
		})
	}
	// The handler of an expired command may have committed before the crash.
	if worked := s.WaitCount("worked", len(s.innocents)); worked > len(s.innocents)+s.expired {
		s.T.Errorf("/work has run %d times for %d answered and %d expired commands", worked, len(s.innocents), s.expired)
	}
	s.T.Logf("%d other commands, %d expired, %d deaths, at most %d nodes down",
		len(s.innocents), s.expired, s.deaths, s.mostDown)
}

// listedCrashes waits until the list of errors counts so many crashes, and returns what `botnode errors ID` prints.
func (c *cluster) listedCrashes(want int) (printed string) {
	c.T.Helper()
	id := c.Alive()[0]
	var groups []api.ErrorGroup
	wait.For(c.T, "the crashes are listed", func() (err error) {
		groups, err = c.Client(id).Errors(c.T.Context(), "")
		groups = slices.DeleteFunc(groups, func(g api.ErrorGroup) bool { return g.Kind != api.ErrorCrashed })
		count := 0
		for _, g := range groups {
			count += g.Count
		}
		return wait.That(count == want, "%d crashes, want %d (%v)", count, want, err)
	})
	for _, g := range groups {
		printed += c.OK(id, "errors", g.ID)
	}
	return printed
}

// awaitListedFailure waits until `botnode errors` shows a failure of a command.
func (s *supervised) awaitListedFailure(command, cause string) {
	s.T.Helper()
	wait.For(s.T, "the errors name /"+command, func() error {
		printed := s.OK("n0", "errors")
		return wait.That(strings.Contains(printed, command+" "+cause), "%s", printed)
	})
}

// The long forms of this test and the next two aren't parallel. A crashing process is silent while Go prints all its
// stacks, and on a busy machine its event runs again meanwhile. With one stack, a busy machine must change nothing.
func TestCommandThatCrashesItsProcess(t *testing.T) {
	commands := []string{"log-fatal", "at-once", "deferred", "returned", "fatal", "overflow"}
	cases := []struct {
		name  string
		nodes int
		env   []string
	}{
		{"3 nodes that print one stack", 3, []string{"GOTRACEBACK=single"}},
		{"3 nodes", 3, nil},
		{"1 node", 1, nil},
	}
	if testing.Short() {
		t.Parallel()
		commands = commands[:2]
		cases = cases[:1]
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := newSupervised(t, c.nodes, c.env...)
			s.work()
			for i, command := range commands {
				id := s.use(command)
				s.runUntil("/"+command+" is over", func() bool { return s.deaths > i && len(s.answers(id)) > 0 })
				s.work()
				want := usualError
				if command == "returned" {
					want = "done"
				}
				if got := s.answers(id); len(got) != 1 || !strings.HasPrefix(got[0], want) || s.deaths != i+1 {
					t.Fatalf("/%s: %d deaths, and its user was told %q", command, s.deaths-i, got)
				}
				if want == usualError {
					s.awaitListedFailure(command, "has crashed node")
				}
			}
			s.innocentsAreDone()
			printed := s.listedCrashes(len(commands))
			t.Log("\n" + s.OK("n0", "errors") + printed)
			s.Wants("errors", 0, 0, printed,
				"panic: refused: ", "log.Fatal: can't log in with ", "crashhandler_test.go:")
			if strings.Contains(printed, secretPassword) || strings.Contains(printed, s.Token) {
				t.Error("a secret is shown")
			}
			if n := s.Bot().DeadLetters; n != 0 {
				t.Errorf("%d dead letters", n)
			}
		})
	}
}

// Each crash names only one of the commands, so the others have to wait for each restart.
func TestSeveralCrashingCommandsAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("a long form")
	}
	s := newSupervised(t, 3)
	s.work()
	uses := []sim.ID{s.use("deferred"), s.use("deferred"), s.use("deferred")}
	for _, id := range uses {
		s.runUntil("its user is told", func() bool { return strings.HasPrefix(strings.Join(s.answers(id), ""), usualError) })
	}
	s.innocentsAreDone()
	if s.deaths > len(uses) || s.mostDown > 1 {
		t.Errorf("%d deaths, and %d nodes were down at once", s.deaths, s.mostDown)
	}
}

// A message runs again at once, until its handler is known to crash.
func TestMessageThatCrashesItsProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("a long form")
	}
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			s := newSupervised(t, nodes)
			s.work()
			var majorityIsBackAt time.Time
			for i, deaths := range []int{2, 3} {
				s.Say(0, "!crash")
				s.runUntil("the message is a dead letter", func() bool {
					st, err := s.StatusAt("n0")
					return err == nil && len(st.Bots) == 1 && st.Bots[0].DeadLetters == i+1
				})
				if i == 0 && s.mostDown > nodes/2 {
					majorityIsBackAt = time.Now()
				}
				s.work()
				if s.deaths > deaths {
					t.Fatalf("%d deaths after %d messages, want at most %d", s.deaths, i+1, deaths)
				}
			}
			s.listedCrashes(s.deaths)
			s.dropExpired(majorityIsBackAt)
			s.innocentsAreDone()
		})
	}
}

// os.Exit leaves no output, so the command is found by counting deaths.
func TestCommandThatExits(t *testing.T) {
	if testing.Short() {
		t.Skip("a long form")
	}
	s := newSupervised(t, 3)
	s.work()
	id := s.use("exit")
	s.runUntil("its user is told", func() bool { return len(s.answers(id)) > 0 })
	majorityIsBackAt := time.Now()
	s.work()
	if got := s.answers(id); len(got) != 1 || !strings.HasPrefix(got[0], usualError) || s.deaths != 4 {
		t.Errorf("%d deaths, and its user was told %q", s.deaths, got)
	}
	s.awaitListedFailure("exit", "is given up")
	s.dropExpired(majorityIsBackAt)
	s.innocentsAreDone()
}

func TestStatusShowsThatANodeKeepsCrashing(t *testing.T) {
	if testing.Short() {
		t.Skip("a long form")
	}
	t.Parallel()
	s := newSupervised(t, 1)
	for crashes := range 3 {
		if p := s.Problem("n0", "node_crashing"); p.Message != "" {
			t.Fatalf("after %d crashes: %s", crashes, p.Message)
		}
		id := s.use("log-fatal")
		s.runUntil("its user is told", func() bool { return len(s.answers(id)) > 0 })
		s.WaitReady()
	}
	s.Wants("status", 0, 0, s.Problem("n0", "node_crashing").Message, "node n0 has crashed 3 times in five minutes")
}

func TestCommandsOutlastTheWaitForAKilledNode(t *testing.T) {
	if testing.Short() {
		t.Skip("a long form")
	}
	t.Parallel()
	s := newSupervised(t, 3)
	owner := s.OwnerOf(0)
	s.work()
	s.Kill9(owner)
	s.innocentsAreDone()
}

func TestLastOutputInTheCrashFileIsReported(t *testing.T) {
	t.Parallel()
	c := newCluster(t, testcluster.Options(1))
	joe := c.Start("joe", "--bootstrap")
	c.WaitReady()
	c.Term("joe")
	output := "loading with " + c.Token + "\ncan't open shop.db\n\n"
	must(t, os.WriteFile(filepath.Join(joe.Dir, "crash.txt"), []byte(output), 0o600))
	c.Launch(joe)
	printed := c.listedCrashes(1)
	if !strings.Contains(printed, "loading with ") || strings.Contains(printed, c.Token) {
		t.Errorf("want the output without the token:\n%s", printed)
	}
	c.Wants("errors", 0, 0, c.OK("joe", "errors"), "A node crashed: can't open shop.db")
	wait.For(t, "no file has the output", func() error {
		files, _ := filepath.Glob(filepath.Join(joe.Dir, "crash*.txt"))
		left, err := os.ReadFile(filepath.Join(joe.Dir, "crash.txt"))
		return wait.That(len(files) == 1 && len(left) == 0 && err == nil, "%q, %q, %v", files, left, err)
	})
}
