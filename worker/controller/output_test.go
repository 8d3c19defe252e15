package controller_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/redact"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

// These tests are about what an operator gets to see of a copy: `botnode logs`, the stories and the list of errors.

const trace = "TypeError: x\n    at f (/srv/bot.js:3:1)\n"

// wantLogs compares the new lines of `botnode logs`, each as its kind and its text.
func (b *bed) wantLogs(want ...string) {
	b.Helper()
	synctest.Wait()
	var got []string
	for _, line := range b.logs.take() {
		got = append(got, line.Kind+": "+line.Text)
	}
	if !slices.Equal(got, want) {
		b.Fatalf("got  %q\nwant %q", got, want)
	}
}

func TestOutputReachesTheLogs(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		output := b.joe.open(link.PathOutput, p.key, plainHello)
		output.expect(link.OpWelcome)
		output.send(link.Message{Op: link.OpOutput, Dropped: 2, Lines: []link.OutputLine{
			{Stream: "stderr", Text: "slow"}, {Stream: "crash", Text: "no kind of botnode's own"},
		}})
		output.expect(link.OpOutput)
		printed := "\x1b[1mwith\x1b[0m " + p.key + "\n"
		p.addon.send(link.Message{Op: link.OpPrinted, Event: p.beginMessage(), Text: printed})
		p.crash(trace)
		output.expectEnd()
		b.wantLogs(
			"start: starting the bot",
			"dropped: dropped 2 lines, which came faster than they could be kept",
			"stderr: slow",
			"stdout: no kind of botnode's own",
			"stdout: with "+redact.Hidden,
			"crash: the bot has crashed: exit status 1",
		)
	})
}

func TestLogsNameAMissingIntentForTexts(t *testing.T) {
	for intents, warnings := range map[discord.Intents][]string{
		discord.IntentGuilds: nil,
		discord.IntentGuildMessages | discord.IntentMessageContent: nil,
		discord.IntentGuildMessages: {"warning: the bot doesn't ask for the intent MESSAGE_CONTENT, " +
			"so messages in guilds come without their text, unless they mention it"},
	} {
		withSession(t, func(b *bed) {
			p := b.joe.supervise(rules{}).start()
			p.openAddon()
			stream, _, err := p.host.Copy(p.client()).Begin(p.Context(), protocol.Identify{
				Shards: 1, Intents: intents, Passes: func(*fsm.Entry) bool { return true },
			})
			b.check(err)
			defer stream.Close()
			b.wantLogs(append([]string{"start: starting the bot"}, warnings...)...)
		})
	}
}

func TestListenersErrorsAreRecordedWithoutSecrets(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		pos := p.beginMessage()
		p.addon.send(link.Message{Op: link.OpError, Event: pos, Why: "first " + password, Stack: trace})
		p.addon.send(link.Message{Op: link.OpError, Event: pos, Why: "second"})
		p.addon.send(link.Message{Op: link.OpError, Why: "of a timer " + p.key})
		p.finish(pos)
		b.wantLines(&b.stories, fmt.Sprintf("%d failed first %s bot.js:3", pos, redact.Hidden))
		b.wantLines(&b.errorList, fmt.Sprint(pos, " failed second"), "0 failed of a timer "+redact.Hidden)
	})
}

func TestCrashOutsideOfEventsReachesTheErrorList(t *testing.T) {
	for _, hasLoggedIn := range []bool{false, true} {
		withSession(t, func(b *bed) {
			p := b.joe.supervise(rules{}).start()
			if hasLoggedIn {
				p.logIn()
			}
			p.crash(trace)
			got := b.errorList.take()
			if len(got) != 1 || !strings.HasPrefix(got[0], "0 exit status 1") ||
				!strings.HasSuffix(got[0], ": TypeError: x bot.js:3") {
				b.Errorf("%q", got)
			}
		})
	}
}

func TestCrashIsInTheStoryOfTheEventThatHasCausedIt(t *testing.T) {
	withSession(t, func(b *bed) {
		p := b.joe.supervise(rules{}).serve()
		bystander := p.beginMessage()
		culprit := p.beginMessage()
		p.addon.send(link.Message{Op: link.OpFinal, Event: culprit, Exits: true, Why: "TypeError: x", Stack: trace})
		p.crash("Error: earlier\n    at g (/srv/old.js:9:1)\n")
		const ended = "the worker's process ended: exit status 1"
		b.wantLines(&b.stories, fmt.Sprint(bystander, " interrupted ", ended),
			fmt.Sprint(culprit, " failed ", ended, " exit status 1: TypeError: x bot.js:3"))
	})
}

// What the add-on of a manager's child says passes through no supervisor, which would hide the secrets.
func TestChildCrashesAloneAndItsWordsHaveNoSecrets(t *testing.T) {
	withSession(t, func(b *bed) {
		parent := b.joe.supervise(rules{}).start()
		parent.openAddon()
		var children [2]program
		for shard := range children {
			children[shard] = *parent
			children[shard].shards = link.Part{Shards: []int{shard}, Total: len(children)}
			children[shard].logIn()
		}
		b.logs.take()
		last := &children[1]
		why := "exit status 1 with " + parent.key + " and " + password
		last.addon.send(link.Message{Op: link.OpEnded, ExitCode: new(1), Why: why})
		last.addon.close()
		b.awaitState(last.id, fsm.CopyGone)
		b.wantLogs(fmt.Sprintf("crash: part 1 has crashed: exit status 1 with %s and %[1]s", redact.Hidden))
		children[0].addon.send(link.Message{Op: link.OpPrinted, Event: children[0].beginMessage(), Text: parent.key})
		b.wantLogs("stdout: " + redact.Hidden)
	})
}
