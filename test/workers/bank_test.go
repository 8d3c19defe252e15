//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The values of WORK, which say whether the listeners of bank.js and bank.py await their work.
const (
	awaited   = "awaited"
	unawaited = "unawaited"
)

// openingBalance is what each of the accounts has at first.
const openingBalance = 1000

var accounts = strings.Fields("ann bob cat dan eve fay gus hal ivy jim kim lee")

// bank is bank.js or bank.py with its database and its users, on three nodes or under a plain supervisor.
type bank struct {
	*botRun
	db      *database
	channel sim.ID       // all users are in one channel, so the bot gets their commands in order
	numbers atomic.Int64 // of the commands
	harms   []harm
}

// harm is something that users have suffered, and how often.
type harm struct {
	what  string
	count int
}

// newBankSite returns a site that is ready for the bot.
func newBankSite(t *testing.T, work string) (*site, *database) {
	t.Helper()
	s := newSite(t, 4)
	db := s.newDatabase()
	db.set("today", 1)
	for _, name := range accounts {
		db.set("coins:"+name, openingBalance)
	}
	menuSeconds := 300
	if testing.Short() {
		menuSeconds = 45 // an open menu outlasts a drain, but not the wait for a quiet moment and then a drain
	}
	s.File("config.json", fmt.Sprintf(`{"channel": "%d", "menu_seconds": %d}`, s.channels[0], menuSeconds))
	s.Env = append(s.Env, "DATABASE="+db.addr, "WORK="+work)
	return s, db
}

func newBank(t *testing.T, command []string, work string, botnode bool) *bank {
	t.Helper()
	s, db := newBankSite(t, work)
	b := &bank{botRun: &botRun{site: s}, db: db, channel: s.channels[0]}
	if botnode {
		b.startNodes(setup{command: command})
		b.node.serving()
	} else {
		b.startPlain(command)
	}
	b.awaitProcess()
	return b
}

func (b *bank) count(what string, count int) { b.harms = append(b.harms, harm{what, count}) }

// awaitProcess waits until the next process has loaded, and has ended all commands so far.
func (b *bank) awaitProcess() {
	b.T.Helper()
	wait.For(b.T, "a new process has loaded", func() error {
		loaded := b.records("loaded")
		if len(loaded) == 0 || loaded[len(loaded)-1].pid == b.pid {
			return fmt.Errorf("%d starts, and %d errors", len(b.records("started")), len(b.records("error")))
		}
		b.pid = loaded[len(loaded)-1].pid
		return nil
	})
	b.settle()
}

// settle waits until the bot has ended all commands so far.
func (b *bank) settle() {
	b.T.Helper()
	b.awaitMessage(b.typed("ping") + " pong")
	if b.node != nil {
		b.node.awaitWorker("no event would run again", func(w api.Worker) bool { return w.Unfinished == 0 })
	}
}

// sender is a way to give a command. It returns "VERB NUMBER", with which the answer begins.
type sender func(b *bank, verb string, words ...string) (request string)

// typed gives a command as a message.
func (b *bank) typed(verb string, words ...string) string {
	request := fmt.Sprint(verb, " ", b.numbers.Add(1))
	b.write(strings.Join(append([]string{"!" + request}, words...), " "))
	return request
}

// slash gives a slash command.
func (b *bank) slash(verb string, words ...string) string {
	number := fmt.Sprint(b.numbers.Add(1))
	text := strings.Join(append([]string{number}, words...), " ")
	b.interact(sim.Interact{Name: verb, Options: textOption("text", text)})
	return verb + " " + number
}

func (b *bank) interact(in sim.Interact) sim.ID {
	in.Channel = b.channel
	in.User = b.user(0, b.channel)
	sent, err := b.Sim.Interact(in)
	b.Must(err)
	return sent.ID
}

// click presses the button "LABEL-NUMBER" in the answer to a request.
func (b *bank) click(request, label string) {
	b.T.Helper()
	b.interact(clickOn(b.channel, b.Visible(request + " ")[0].ID, label+"-"+numberOf(request)))
}

func numberOf(request string) string { return strings.Fields(request)[1] }

// told returns the rest of the last answer to a request, or "".
func (b *bank) told(request string) string {
	answers := b.Visible(request + " ")
	if len(answers) == 0 {
		return ""
	}
	return strings.TrimPrefix(answers[len(answers)-1].Content, request+" ")
}

// thoseTold returns the requests that have got an answer; for "", those without one.
func (b *bank) thoseTold(answer string, requests ...string) []string {
	return slices.DeleteFunc(slices.Clone(requests), func(request string) bool { return b.told(request) != answer })
}

// each has users act at a steady pace, until a step returns false. A step that comes late isn't made up for.
func each(pause time.Duration, step func(i int) (more bool)) {
	for i := 0; step(i); i++ {
		<-time.After(pause)
	}
}

// beginDeploy has the bot replaced. It returns the command that waits for the outcome; nil under a plain supervisor.
func (b *bank) beginDeploy() testcluster.Process {
	b.T.Helper()
	if b.node == nil {
		b.stopPlain(syscall.SIGINT)
		return nil
	}
	joe := b.Nodes["joe"]
	return b.spawn(fmt.Sprint("restart-", b.numbers.Add(1)), joe.Machine, testproc.Options{
		Args: []string{"worker", "restart"}, Env: []string{"BOTNODE_HTTP=http://" + joe.HTTP},
	})
}

// stopPlain ends the process, which the plain supervisor then starts again.
func (b *bank) stopPlain(signal syscall.Signal) {
	b.T.Helper()
	b.Must(syscall.Kill(b.pid, signal))
	b.awaitEnd()
	b.start()
}

func (b *bank) awaitEnd() {
	b.T.Helper()
	wait.For(b.T, "the process has ended", func() error { return ended(b.pid) })
}

// succeeds waits for the end of a deploy's command, if there is one.
func (b *bank) succeeds(command testcluster.Process) {
	b.T.Helper()
	if command != nil && b.exitCode(command) != 0 {
		b.T.Fatalf("the deploy has failed:\n%s", command.Log())
	}
}
