//go:build workers && linux

package workers

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/node/lab"
)

// move is something that a user does, and the text that the user then waits for.
type move struct {
	do   func(*chat) error
	want string
}

// script is a conversation with talk.js or talk.py in three acts. Deploys come between them.
type script struct {
	name string
	acts [3][]move
}

// scripts returns all conversations. The first is the one with voice.
func scripts(reminder time.Time) []script {
	due := fmt.Sprint(reminder.UnixMilli())
	panel := []move{{presses("role"), "role given"}, {presses("outdated"), "expired"}}
	return []script{
		{"songs", [3][]move{
			{{runs("play", "a"), "playing a"}, {runs("play", "b"), "queued at 2"}},
			{{runs("play", "c"), "queued at 3"}, {hearsOut, "playing b"}},
			{{hearsOut, "playing c"}, {hearsOut, "queue ended"}},
		}},
		{"paginator", [3][]move{
			{{runs("pages", ""), "page 1"}}, {{presses("next"), "page 2"}}, {{presses("next"), "page 3"}},
		}},
		{"charge", [3][]move{{{runs("buy", ""), "charged"}}, nil, {{presses("confirm"), "delivered"}}}},
		{"form", [3][]move{{{runs("form", ""), "form"}}, nil, {{submits("Ada"), "hello Ada"}}}},
		{"questions", [3][]move{
			{{runs("quiz", ""), "question 1"}, {writes("x"), "question 2"}},
			{{writes("y"), "question 3"}},
			{{writes("z"), "answers x y z"}},
		}},
		{"game", [3][]move{
			{{runs("game", ""), "score 0"}}, {{presses("hit"), "score 1"}}, {{presses("hit"), "score 2"}},
		}},
		{"reactions", [3][]move{
			{{runs("vote", ""), "votes 0"}, {reacts("🍎"), "votes 1"}},
			{{reacts("🍐"), "votes 2"}},
			{{reacts("🍋"), "votes 3"}},
		}},
		{"reminder", [3][]move{{{runs("remind", due), "noted"}}, nil, {{nil, "reminder"}}}},
		{"persistent view", [3][]move{{{runs("panel", ""), "panel"}}, panel, panel}},
	}
}

// chat is a script that one user plays in a channel of its own.
type chat struct {
	*venue
	script
	guild, channel, member sim.ID

	todo  []move
	begun bool // the first of todo is done, and waits for its text
	from  int  // how much the channel had shown before the last move
}

// readingTime is how long a user takes to react. A bot listens only once Discord has answered its request.
const readingTime = 500 * time.Millisecond

// advance makes the moves that are due, and returns nil when none is left.
func (c *chat) advance() error {
	for ; len(c.todo) > 0; c.todo, c.begun = c.todo[1:], false {
		m := c.todo[0]
		seen, last := c.seen()
		if !c.begun && m.do != nil {
			if time.Since(last) < readingTime {
				return fmt.Errorf("%s: the user is reading", c.name)
			}
			c.begun, c.from = true, len(seen)
			c.Must(m.do(c))
		}
		if !slices.ContainsFunc(seen[c.from:], func(v visible) bool { return v.Content+v.Title == m.want }) {
			return fmt.Errorf("%s, %s: no %q after %v", c.title, c.name, m.want, seen)
		}
	}
	return nil
}

// seen returns the messages, edits and forms that the bot has shown, and the time of the last.
func (c *chat) seen() (all []visible, last time.Time) {
	for _, s := range c.Sim.Ledger().ShownFrom(0) {
		if s.Channel != c.channel {
			continue
		}
		if p := postingOf(s.Data); !p.provisional() {
			all, last = append(all, p.visible), s.At
		}
	}
	return all, last
}

// transcript describes all that the user has seen and heard, and what is left.
func (c *chat) transcript() string {
	var left []visible
	for _, p := range c.postings(c.channel) {
		left = append(left, p.visible)
	}
	seen, _ := c.seen()
	return fmt.Sprintf("saw %v, is left with %v, heard %q, in voice: %t",
		seen, left, c.voice.played(c.guild), c.inVoice())
}

func (c *chat) inVoice() bool {
	truth, _ := c.Sim.Truth(c.guild)
	return truth.VoiceStates[sim.BotID] != nil
}

func (c *chat) interact(in sim.Interact) error {
	in.Channel, in.User = c.channel, c.member
	_, err := c.Sim.Interact(in)
	return err
}

func runs(command, text string) func(*chat) error {
	return func(c *chat) error {
		in := sim.Interact{Name: command}
		if text != "" {
			in.Options = textOption("text", text)
		}
		return c.interact(in)
	}
}

func presses(label string) func(*chat) error {
	return func(c *chat) error {
		button, _, message := c.Sim.FindComponent(c.member, c.channel, label)
		if message == 0 {
			return fmt.Errorf("%s: no button %q", c.name, label)
		}
		return c.interact(clickOn(c.channel, message, button.CustomID))
	}
}

func submits(name string) func(*chat) error {
	return func(c *chat) error {
		return c.interact(lab.Submission(sim.Interact{}, "form-"+c.channel.String(), map[string]string{"name": name}))
	}
}

func writes(text string) func(*chat) error {
	return func(c *chat) error {
		_, err := c.say(sim.Say{Channel: c.channel, User: c.member, Content: text})
		return err
	}
}

// reacts reacts to the newest message.
func reacts(emoji string) func(*chat) error {
	return func(c *chat) error {
		all := c.postings(c.channel)
		_, err := c.Sim.React(sim.Reaction{
			Channel: c.channel, Message: all[len(all)-1].ID, User: c.member, Emoji: emoji,
		})
		return err
	}
}

// hearsOut lets the song end.
func hearsOut(c *chat) error {
	if !c.inVoice() {
		return errors.New("the bot has left its voice channel during a song")
	}
	return c.voice.endSong(c.guild)
}
