package dev

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/botnode/botnode/cli"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/testkit/leak"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node"
	"github.com/botnode/botnode/shard"
)

func TestMain(m *testing.M) { os.Exit(leak.Check(m.Run())) }

// counter is a bot without a voice: it counts the events of the types that it is
// told of in its store, and fails on one of them.
type counter struct{}

func (counter) Handle(_ context.Context, d shard.Delivery) shard.Outcome {
	if d.Entry.Type == discord.EventGuildBanAdd {
		return shard.Outcome{Err: errors.New("no bans here")}
	}
	return shard.Outcome{Writes: []fsm.KVChange{{Key: "seen/" + d.Entry.Type, Value: d.Entry.Raw[:1]}}}
}

func (counter) Policy(string) shard.HandlerPolicy { return shard.HandlerPolicy{} }

func program() cli.Program {
	var in []fsm.Interest
	for _, t := range []string{
		discord.EventMessageCreate, discord.EventGuildMemberAdd, discord.EventGuildMemberRemove, discord.EventGuildBanAdd,
		discord.EventInteractionCreate,
	} {
		in = append(in, fsm.Interest{Type: t, Handlers: []string{"counter"}})
	}
	return cli.Program{Program: node.Program{
		Intents: discord.IntentsAll &^ discord.IntentGuildMessageReactions, Interests: in, Handlers: counter{},
	}}
}

// runScript runs dev with an input, and returns both outputs.
func runScript(t *testing.T, input string) (stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	err := Run(t.Context(), Options{
		Program: program, Stdin: strings.NewReader(input), Stdout: &out, Stderr: &errs, Timeout: wait.Patience,
	})
	refused := strings.HasPrefix(out.String(), "! ") || strings.Contains(out.String(), "\n! ")
	if failed := refused || strings.Contains(errs.String(), "handler failed"); failed != errors.Is(err, errFailed) || !failed && err != nil {
		t.Errorf("%v\n%s%s", err, out.String(), errs.String())
	}
	return out.String(), errs.String()
}

func TestTranscript(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ input, want string }{
		"nothing":  {"", ""},
		"messages": {"hello\n\n:)\n:kv\n", "seen/MESSAGE_CREATE = {\n"},
		"members":  {":join\n:leave\n:kv seen/GUILD\n:kv x\n", "seen/GUILD_MEMBER_ADD = {\nseen/GUILD_MEMBER_REMOVE = {\n"},
		"slash":    {":slash ban user=ada days=7 loud=true\n:slash\n:slash x y\n:kv\n", "! usage: :slash NAME [KEY=VALUE ...]\n! /x: invalid option \"y\": expected KEY=VALUE\nseen/INTERACTION_CREATE = {\n"},
		"channels": {":channel\n:channel text-2\n:channel nowhere\n", "#text-0\n#text-1\n#text-2\n! unknown channel nowhere; \":channel\" lists the channels\n"},
		"events": {
			":event\n:event GUILD_MEMBER_ADD {\"guild_id\":\"5\"}\n:event message_reaction_add {}\n:event guild_member_add {\"user\":{\"id\":\"1\"}}\n:kv\n",
			"! usage: :event TYPE JSON, for example :event GUILD_BAN_ADD {\"guild_id\":\"419430400000000001\",\"user\":{\"id\":\"1\"}}\n" +
				"! unknown guild_id in the event: the simulated guild is 419430400000000001\n" +
				"! the bot didn't receive the event: check that its Intents cover this event type\n" +
				"seen/GUILD_MEMBER_ADD = {\n",
		},
		"clicks": {":click vote/tea\n:click\n:submit form/1 name=ada\n:submit form/1 name\n:kv\n", "! unknown custom_id \"vote/tea\"; the bot's messages have no buttons or menus\n! usage: :click CUSTOM_ID [VALUE ...]\n! invalid argument \"name\": expected INPUT=TEXT\nseen/INTERACTION_CREATE = {\n"},
		"time":   {":time 3\n:time -3d\n", "! usage: :time +DURATION, for example :time +3d or :time +90m\n! usage: :time +DURATION, for example :time +3d or :time +90m\n"},
		"removal": {
			":invite\n:remove\n:remove\n:invite\nhello\n:kv\n",
			"! the bot is already in the guild; \":remove\" removes it\n" +
				"! the bot isn't in the guild; \":invite\" brings it back\nseen/MESSAGE_CREATE = {\n",
		},
		"restart": {"hello\n:restart\n:kv\n", "seen/MESSAGE_CREATE = {\n"},
		"escapes": {
			":channel ä\x1b[2J\u202e\n",
			`! unknown channel ä\x1b[2J\u202e; ":channel" lists the channels` + "\n",
		},
		"quit":    {":quit\nhello\n:kv\n", ""},
		"unknown": {":jion\n", "! unknown command :jion; \":help\" lists the commands\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got, _ := runScript(t, tt.input); got != tt.want {
				t.Errorf("got:\n%swant:\n%s", got, tt.want)
			}
		})
	}
}

func TestHelpNamesEveryCommand(t *testing.T) {
	t.Parallel()
	got, _ := runScript(t, ":help\n")
	for _, c := range commands() {
		if !strings.Contains(got, "\n  :"+c.name) {
			t.Errorf(":%s isn't in:\n%s", c.name, got)
		}
	}
}

// A handler that fails is told of, and doesn't keep the end waiting for ever.
func TestFailuresAreShown(t *testing.T) {
	t.Parallel()
	_, errs := runScript(t, ":event GUILD_BAN_ADD {\"user\":{\"id\":\"1\"}}\n")
	if !strings.Contains(errs, "no bans here") {
		t.Errorf("stderr: %s", errs)
	}
}

// At a terminal there is a prompt, and an interrupt ends it.
func TestPromptAndInterrupt(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	in, typed := io.Pipe()
	defer func() { _ = typed.Close() }()
	var out output
	ended := make(chan error, 1)
	go func() {
		ended <- Run(ctx, Options{
			Program: program, Stdin: in, Stdout: &out, Stderr: io.Discard, Prompt: true, Timeout: wait.Patience,
		})
	}()
	out.shows(t, "#text-0> $")
	_, _ = io.WriteString(typed, ":channel text-1\n")
	out.shows(t, "#text-1> $")
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if got := out.text.String(); !strings.Contains(got, "connected to a simulated Discord") || !strings.Contains(got, "console: http://127.0.0.1:") || !strings.Contains(got, "enable Server Members Intent, Presence Intent and Message Content Intent on") || !strings.HasSuffix(got, "#text-0> #text-1> ") {
		t.Errorf("%q", got)
	}
}

// TestNewApplication: what Discord would refuse is told before anything is typed.
func TestNewApplication(t *testing.T) {
	t.Parallel()
	err := Run(t.Context(), Options{Program: program, Stdin: strings.NewReader(""), Stdout: io.Discard,
		Stderr: io.Discard, Timeout: wait.Patience, NewApplication: true})
	if err == nil || !strings.Contains(err.Error(), "message_content for handler counter") || !strings.Contains(errs.Hint(err), "Message Content Intent") {
		t.Errorf("%v (%s)", err, errs.Hint(err))
	}
}
