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
	"github.com/botnode/botnode/internal/typed"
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
		{"channel", "[NAME]", "write in another channel; without a name, list them", (*session).channel},
		{"dm", "", "write direct messages to the bot", (*session).dm},
		{"as", "WHO", "be owner, moderator, member, app-owner, or one of :members", (*session).become},
		{"locale", "LOCALE", "use Discord in another language, such as de", (*session).locale},
		{"edit", "TEXT", "change your last message", (*session).edit},
		{"delete", "", "delete your last message", (*session).delete},
		{"members", "", "list the members, whom a command's options name", (*session).members},
		{"slash", "NAME [KEY=VALUE ...]", "run a slash command: /NAME does so, too", (*session).slash},
		{"complete", "NAME KEY=TEXT", "ask for the choices of the last option", (*session).complete},
		{"menu", "NAME [MEMBER]", "run a context menu on a member, or on your last message", (*session).menu},
		{"click", "CUSTOM_ID [VALUE ...]", "click a button, or choose in a menu; its label will do", (*session).click},
		{"submit", "CUSTOM_ID [INPUT=TEXT ...]", "fill in a modal; its title will do", (*session).submit},
		{"time", "+DURATION", "put the clock forward, as in +3d or +90m", (*session).time},
		{"join", "", "a member joins the guild", mutate("join")},
		{"leave", "", "a member leaves the guild", mutate("leave")},
		{"remove", "", "remove the bot from the guild", (*session).remove},
		{"invite", "", "invite the bot back", (*session).invite},
		{"event", "TYPE JSON", "send the bot any event", (*session).event},
		{"kv", "[PREFIX]", "show the bot's replicated store", (*session).kv},
		{"restart", "", "kill the node as kill -9 does, and start it again", (*session).restart},
		{"quit", "", "end", func(*session, context.Context, string) error { return errQuit }},
	}
}

func (s *session) command(ctx context.Context, name, rest string) error {
	for _, c := range commands() {
		if c.name == name {
			return c.run(s, ctx, rest)
		}
	}
	return fmt.Errorf("there is no command :%s; \":help\" lists those that there are", name)
}

func (s *session) help(context.Context, string) error {
	s.printf("Everything but the commands is a message of a user in %s.\n", s.place())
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
		return errors.New(`the bot is in the guild already; ":remove" removes it`)
	}
	return nil
}

func (s *session) event(_ context.Context, rest string) error {
	kind, data, _ := strings.Cut(rest, " ")
	if kind == "" || !json.Valid([]byte(data)) {
		return errors.New(":event TYPE JSON, such as: :event GUILD_BAN_ADD {\"guild_id\":\"" + s.guild.String() + "\",\"user\":{\"id\":\"1\"}}")
	}
	n, err := s.lab.Emit(strings.ToUpper(kind), json.RawMessage(data))
	switch {
	case errors.Is(err, sim.ErrUnknown):
		return fmt.Errorf("the event's guild_id is not that of the guild, which is %s", s.guild)
	case err == nil && n == 0:
		return errors.New("the bot doesn't hear that: do its Intents include those of the event?")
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
	ctx, cancel := context.WithTimeout(ctx, s.o.Patience)
	defer cancel()
	if s.daemon == nil {
		return errors.New("the last restart has failed: end with :quit")
	}
	err := s.daemon.Abort()
	s.daemon = nil
	if err != nil {
		return err
	}
	s.lab.Kill(nodeID)
	if err := s.lab.Restart(ctx, nodeID); err != nil {
		return err
	}
	if err := s.openDaemon(); err != nil {
		return err
	}
	return s.workerStarted(ctx, false)
}

// time puts the clock of the node forward.
func (s *session) time(ctx context.Context, rest string) error {
	d, err := ahead(rest)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.o.Patience)
	defer cancel()
	if err := s.lab.Advance(ctx, d); err != nil {
		return err
	}
	s.printf("It is %s.\n", s.lab.Now().Format(time.DateTime))
	return nil
}

// ahead parses how far to advance the clock.
func ahead(text string) (time.Duration, error) {
	d, err := typed.Duration(text)
	if err != nil || d <= 0 {
		return 0, errors.New(":time +DURATION, such as: :time +3d, :time +90m")
	}
	return d, nil
}
