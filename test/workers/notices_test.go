//go:build workers && linux

package workers

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/status"
)

const realAnswer = "real answer"

// waitingBot is waiting.js or waiting.py, and what its users have to be left with.
type waitingBot struct {
	*botRun
	wants []want
}

// want is all that the user of an interaction is to be told.
type want struct {
	name        string
	interaction sim.ID
	texts       []string
}

// withWaitingBot runs a test for both libraries. With byNodeLoss the bot has three nodes.
func withWaitingBot(t *testing.T, how string, flags []string, test func(*waitingBot)) {
	t.Parallel()
	inEachLibrary(t, func(t *testing.T, command []string) {
		if how == byNodeLoss {
			discordPy.skipIfShort(t, command)
		}
		t.Parallel()
		b := &waitingBot{botRun: &botRun{site: newSite(t, 1), how: how}}
		b.startNodes(setup{command: withProgram(command, "waiting"), flags: flags, oneNode: how != byNodeLoss})
		b.awaitProcess(1)
		if how == byNodeLoss {
			b.node.serving()
		}
		test(b)
		b.awaitWants()
	})
}

// awaitProcess returns when the nth process has begun all earlier events.
func (b *waitingBot) awaitProcess(n int) {
	b.T.Helper()
	b.await("ready", n)
	b.pid = b.records("ready")[n-1].pid
	b.ping(fmt.Sprint(n, "."))
}

// replace calls end, and returns when the next process has begun all earlier events.
func (b *waitingBot) replace(end func()) {
	b.T.Helper()
	ready := len(b.records("ready"))
	end()
	b.awaitProcess(ready + 1)
}

// use makes a command or a click, whose user is to be told some texts.
func (b *waitingBot) use(in sim.Interact, texts ...string) sim.ID {
	b.T.Helper()
	in.Channel = b.channels[0]
	in.User = b.user(0, in.Channel)
	sent, err := b.Sim.Interact(in)
	b.Must(err)
	b.wants = append(b.wants, want{fmt.Sprint(in.Name, in.Data["custom_id"]), sent.ID, texts})
	return sent.ID
}

// pause is use for a command that is then held.
func (b *waitingBot) pause(command string, texts ...string) sim.ID {
	b.T.Helper()
	b.hold(b.pid)
	id := b.use(sim.Interact{Name: command}, texts...)
	wait.For(b.T, command+" has begun", func() error { return b.calls.mentions(fmt.Sprint("paused 0 ", id)) })
	return id
}

// awaitWants waits until all users so far have been told what they are to be told, and nothing else, and can see it.
func (b *waitingBot) awaitWants() {
	b.T.Helper()
	wait.For(b.T, "the users are told", func() error {
		shown := map[sim.ID]string{}
		for _, p := range b.postings(b.channels[0]) {
			shown[p.ID] = p.Content
		}
		for _, w := range b.wants {
			var texts []string
			for _, p := range b.toldTo(w.interaction) {
				texts = append(texts, shown[p.ID])
			}
			if !slices.Equal(texts, w.texts) {
				return fmt.Errorf("the user of %s sees %q, want %q", w.name, texts, w.texts)
			}
		}
		return nil
	})
}

// interruptCommands ends the process while commands wait at each point. Only users without an answer get the notice.
func (b *waitingBot) interruptCommands() {
	notice := deferral.Interrupted.DefaultText()
	b.pause("unawaited", notice)
	b.pause("replied", realAnswer)
	b.pause("edited", realAnswer)
	thinking := b.pause("thinking", notice)
	b.ping("reported") // the cluster learns of unawaited work with the worker's progress
	b.node.awaitWorker("only the held events are left", func(w api.Worker) bool { return w.Unfinished <= 4 })
	b.pause("silent", notice)
	b.replace(b.crash)
	b.awaitWants()

	if begun := len(b.records("paused")); begun != 5 {
		b.T.Errorf("five commands have begun %d times", begun)
	}
	if n := b.node.interrupted(); n < 4 {
		b.T.Errorf("the status counts %d interrupted events", n)
	}
	user := fmt.Sprint("/thinking by user ", b.user(0, b.channels[0]))
	wait.For(b.T, "the list of errors has the command", func() error { return b.node.says(user, "errors") })
	wait.For(b.T, "its story has the notice", func() error {
		return b.node.says("the user got the notice", "why", thinking.String())
	})
}

func TestStatusNamesTheCommandsThatHang(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the status waits for half a minute")
	}
	withWaitingBot(t, byKill, nil, func(b *waitingBot) {
		release := b.hold(b.pid)
		for _, command := range []string{"replied", "edited", "thinking", "thinking", "silent", "unawaited"} {
			b.pause(command, realAnswer)
		}
		waits := regexp.MustCompile(`for a deferred answer: /thinking \(2 uses, the oldest for \w+\), ` +
			`/silent \(1 use, the oldest for \w+\), /unawaited \(1 use, the oldest for \w+\)$`)
		problem := func() (message string) {
			st, err := b.node.status(b.node.Alive()[0])
			b.Must(err)
			for _, p := range st.Problems {
				if p.Code == "commands_wait" {
					message = p.Message
				}
			}
			return message
		}
		wait.Within(b.T, "the status names the commands", status.LongDelay+wait.Patience, func() error {
			message := problem()
			return wait.That(waits.MatchString(message), "it says %q", message)
		})
		release()
		wait.Until(b.T, "the problem is gone", func() bool { return problem() == "" })
	})
}

func TestNoticeAfterAKill(t *testing.T) {
	withWaitingBot(t, byKill, nil, (*waitingBot).interruptCommands)
}

func TestNoticeAfterTheLossOfANode(t *testing.T) {
	withWaitingBot(t, byNodeLoss, nil, (*waitingBot).interruptCommands)
}

// Each notice is first off, and then has the owner's text. That one shows that the first isn't merely late.
func TestNoticeHasTheOwnersText(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: three starts of each bot")
	}
	withWaitingBot(t, byKill, nil, func(b *waitingBot) {
		menu := b.openMenu()
		b.OK("joe", "config", "set", "interrupted_notice=off", "dead_menu_notice=off")
		b.pause("thinking")
		b.replace(b.crash)

		b.OK("joe", "config", "set", "interrupted_notice=Oops, @everyone.")
		own := b.pause("thinking", "Oops, @everyone.")
		b.replace(b.crash)
		b.awaitWants()
		if pinged := b.toldTo(own)[0].Pinged; pinged != "" {
			b.T.Errorf("the notice has pinged %s", pinged)
		}

		b.use(clickOn(0, menu, "collected"))
		b.ping("clicked")
		b.OK("joe", "config", "set", "dead_menu_notice=Too old.")
		b.use(clickOn(0, menu, "collected"), "Too old.")
	})
}

// openMenu returns a message with a button that only this process knows, and one that each process knows.
func (b *waitingBot) openMenu() sim.ID {
	b.T.Helper()
	command := b.use(sim.Interact{Name: "menu"}, "menu")
	b.await("collects", 1)
	return b.toldTo(command)[0].ID
}

func (b *waitingBot) restartNow() {
	b.T.Helper()
	_, err := b.Client("joe").Worker().RestartWithin(b.T.Context(), 0)
	b.Must(err)
}

func TestClickOnADeadMenuIsAnswered(t *testing.T) {
	withWaitingBot(t, byDeploy, nil, func(b *waitingBot) {
		menu := b.openMenu()
		b.use(clickOn(0, menu, "collected"), realAnswer)
		b.awaitWants()
		b.replace(b.restartNow)
		b.use(clickOn(0, menu, "persistent"), realAnswer) // first, so that a notice for it would come first too
		dead := b.use(clickOn(0, menu, "collected"), deferral.DeadMenu.DefaultText())
		b.awaitWants()
		if notice := b.toldTo(dead)[0]; notice.Flags&deferral.FlagPrivate == 0 || notice.Edited {
			b.T.Errorf("others can see the notice: %+v", notice)
		}
	})
}

// keysAfterAKill kills the bot in a command that has asked for its key, and returns the keys of all its runs.
func (b *waitingBot) keysAfterAKill(told string) (keys []string) {
	b.T.Helper()
	b.pause("keyed", told)
	b.replace(b.crash)
	b.awaitWants()
	for _, c := range b.records("key") {
		keys = append(keys, c.text)
	}
	return keys
}

func TestBotThatAsksForKeysKeepsReruns(t *testing.T) {
	withWaitingBot(t, byKill, nil, func(b *waitingBot) {
		if keys := b.keysAfterAKill(realAnswer); len(keys) != 2 || keys[0] != keys[1] {
			b.T.Errorf("want two runs with the same key, got %q", keys)
		}
		if n := b.node.interrupted(); n > 0 && b.node.says("/keyed", "errors") == nil {
			b.T.Error("the command has run again, and is listed as interrupted")
		}
	})
}

func TestOwnerCanRefuseRerunsToABotWithKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: a variant of TestBotThatAsksForKeysKeepsReruns")
	}
	withWaitingBot(t, byKill, neverReruns, func(b *waitingBot) {
		if keys := b.keysAfterAKill(deferral.Interrupted.DefaultText()); len(keys) != 1 {
			b.T.Errorf("want one run, got the keys %q", keys)
		}
	})
}

func TestRestartWaitsForTheBotsOwnQueue(t *testing.T) {
	const letters = 10
	withWaitingBot(t, byDeploy, nil, func(b *waitingBot) {
		b.Sim.SetLatency(2*requestTime, 2*requestTime)
		b.use(sim.Interact{Name: "letters"}, "queued")
		b.awaitMessage("letter 1.")
		b.replace(func() {
			b.restartNow()
			b.T.Logf("%d letters had been sent when the restart began", len(b.Visible("letter ")))
		})
		for n := 1; n <= letters; n++ {
			if sent := len(b.Visible(fmt.Sprintf("letter %d.", n))); sent != 1 {
				b.T.Errorf("letter %d was sent %d times", n, sent)
			}
		}
	})
}
