package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/userinput"
)

// cutCommand splits ":name rest". Text such as ":)" is no command.
func cutCommand(line string) (name, rest string, ok bool) {
	word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	name, ok = strings.CutPrefix(word, ":")
	if !ok || name == "" || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz") != "" {
		return "", "", false
	}
	return name, strings.TrimSpace(rest), true
}

// command is one of the commands that begin with a colon.
type command struct {
	name, args, help string
	run              func(s *session, ctx context.Context, rest string) error
}

// commands returns all commands. It is a function because :help refers back to the list.
func commands() []command {
	return []command{
		{"help", "", "list the commands", (*session).help},
		{"channel", "[NAME]", "switch to another channel; without a name, list the channels", (*session).channel},
		{"dm", "", "switch to direct messages with the bot", (*session).dm},
		{"as", "WHO", "act as owner, moderator, member, app-owner, or a user listed by :members", (*session).actAs},
		{"locale", "LOCALE", "set the user's language, such as de", (*session).locale},
		{"edit", "TEXT", "edit your last message", (*session).edit},
		{"delete", "", "delete your last message", (*session).delete},
		{"members", "", "list the member names to use in command options", (*session).members},
		{"slash", "NAME [KEY=VALUE ...]", "run a slash command; same as /NAME", (*session).slash},
		{"complete", "NAME KEY=TEXT", "show autocomplete suggestions for a slash command's last option",
			(*session).complete},
		{"menu", "NAME [MEMBER]", "run a context menu command on a member, or on your last message", (*session).menu},
		{"click", "CUSTOM_ID [VALUE ...]", "click a button or choose from a select menu, by custom ID or label",
			(*session).click},
		{"submit", "CUSTOM_ID [INPUT=TEXT ...]", "submit a modal, by ID or title", (*session).submit},
		{"time", "+DURATION", "advance the clock, for example by +3d or +90m", (*session).time},
		{"join", "", "simulate a member joining the guild", mutate("join")},
		{"leave", "", "simulate a member leaving the guild", mutate("leave")},
		{"remove", "", "remove the bot from the guild", (*session).remove},
		{"invite", "", "invite the bot back", (*session).invite},
		{"event", "TYPE JSON", "send a raw gateway event to the bot", (*session).event},
		{"kv", "[PREFIX]", "show the bot's replicated store", (*session).kv},
		{"restart", "", "kill the node as kill -9 does, and start it again", (*session).restart},
		{"quit", "", "exit", func(*session, context.Context, string) error { return errQuit }},
	}
}

func (s *session) command(ctx context.Context, name, rest string) error {
	for _, c := range commands() {
		if c.name == name {
			return c.run(s, ctx, rest)
		}
	}
	return fmt.Errorf("unknown command :%s; \":help\" lists the commands", name)
}

func (s *session) help(context.Context, string) error {
	s.printf("Any line that isn't a command is sent as a user's message in %s.\n", s.location())
	for _, c := range commands() {
		s.printf("  %-28s %s\n", strings.TrimSpace(":"+c.name+" "+c.args), c.help)
	}
	return nil
}

func mutate(kind string) func(*session, context.Context, string) error {
	return func(s *session, _ context.Context, _ string) error { return s.lab.Discord().Mutate(kind, 1) }
}

func (s *session) remove(context.Context, string) error {
	if s.lab.Discord().RemoveGuild(s.guild) != nil {
		return errors.New(`the bot isn't in the guild; ":invite" brings it back`)
	}
	return nil
}

func (s *session) invite(context.Context, string) error {
	if s.lab.Discord().Invite(s.guild) != nil {
		return errors.New(`the bot is already in the guild; ":remove" removes it`)
	}
	return nil
}

func (s *session) event(_ context.Context, rest string) error {
	kind, data, _ := strings.Cut(rest, " ")
	if kind == "" || !json.Valid([]byte(data)) {
		return fmt.Errorf(
			`usage: :event TYPE JSON, for example :event GUILD_BAN_ADD {"guild_id":"%s","user":{"id":"1"}}`, s.guild)
	}
	n, err := s.lab.Emit(strings.ToUpper(kind), json.RawMessage(data))
	switch {
	case errors.Is(err, sim.ErrUnknown):
		return fmt.Errorf("unknown guild_id in the event: the simulated guild is %s", s.guild)
	case err == nil && n == 0:
		return errors.New("the bot didn't receive the event: check that its Intents cover this event type")
	}
	return err
}

// kv lists the store. It shows botnode's own keys only if the prefix asks for them.
func (s *session) kv(_ context.Context, prefix string) error {
	return s.lab.View(func(b *fsm.Bot) {
		for key, item := range b.KVScan(prefix, "") {
			if !strings.HasPrefix(key, fsm.ReservedPrefix) || strings.HasPrefix(prefix, fsm.ReservedPrefix) {
				s.printf("%s = %s\n", key, item.Value)
			}
		}
	})
}

func (s *session) restart(ctx context.Context, _ string) error {
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	s.lab.Kill(nodeID)
	if err := s.lab.Restart(ctx, nodeID); err != nil {
		return err
	}
	return s.workerStarted(ctx, false)
}

// time puts the clock of the node forward.
func (s *session) time(ctx context.Context, rest string) error {
	d, err := parseAdvance(rest)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Timeout)
	defer cancel()
	if err := s.lab.Advance(ctx, d); err != nil {
		return err
	}
	s.printf("The time is now %s.\n", s.lab.Now().Format(time.DateTime))
	return nil
}

// parseAdvance parses how far to advance the clock.
func parseAdvance(text string) (time.Duration, error) {
	d, err := userinput.Duration(text)
	if err != nil || d <= 0 {
		return 0, errors.New("usage: :time +DURATION, for example :time +3d or :time +90m")
	}
	return d, nil
}
