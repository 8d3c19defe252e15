//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The commands and buttons of slow.js and slow.py, whose names say how they answer.
var (
	slowCommands = []string{"public", "private", "public-file", "private-file", "public-later"}
	slowButtons  = []string{"update", "public-file", "private", "private-later"}
)

// use is a command or a click.
type use struct {
	id, channel sim.ID
	at          time.Time
	how         string
	clicked     sim.ID      // the message, 0 for a command
	command     *use        // whose collector is to answer, if any
	answers     []sim.Shown // each message that has shown its answer, as it first did
}

func (u use) String() string {
	return fmt.Sprintf("%s %d at %s (clicked: %d)", u.how, u.id, u.at.Format(time.StampMilli), u.clicked)
}

// late reports whether the answer came when the node had to have deferred it.
func (u use) late() bool {
	return len(u.answers) > 0 && u.answers[0].At.Sub(u.at) > deferral.After+time.Second
}

// check returns an error if a message isn't what the bot has meant as the answer.
func (u use) check(m posting) error {
	var files []attachment
	if strings.Contains(u.how, "file") {
		files = []attachment{{"answer.txt", len(m.Content)}}
	}
	switch {
	case (m.ID == u.clicked) != (u.how == "update"):
		return fmt.Errorf("%v is answered in the wrong message: %+v", u, m)
	case u.how == "update":
	case m.private() != strings.Contains(u.how, "private"):
		return fmt.Errorf("%v is shown to the wrong people: %+v", u, m)
	case !slices.Equal(m.Attachments, files) || len(m.Components) != 1:
		return fmt.Errorf("%v has the wrong files or buttons: %+v", u, m)
	}
	return nil
}

// usage is a load of commands, and of clicks on their answers. The load's mutex guards it.
type usage struct {
	*load
	uses    []*use
	byText  map[string]*use // by the text of the answer
	targets []sim.Shown     // the answers to commands
	seen    int             // how much of what was shown has been read
}

// commandsAndClicks starts ten of each a second.
func (s *site) commandsAndClicks() *usage {
	numbers := map[sim.ID]int{}
	g := &usage{byText: map[string]*use{}}
	g.load = &load{site: s, answered: func(_ []question, p sim.Posted) int {
		if i, known := numbers[p.Interaction]; known && g.byText[p.Content] != nil {
			return i
		}
		return -1
	}}
	g.ask(20, func(i int, _ sim.ID) (sim.ID, error) {
		id, err := g.send(g.choose(i))
		numbers[id] = i
		return id, err
	})
	return g
}

// choose returns the load's next interaction, and how it is to be answered.
func (g *usage) choose(i int) (in sim.Interact, how string) {
	g.readAnswers()
	n := i / 2
	if i%2 == 1 && len(g.targets) > 0 {
		const recent = 101
		target := g.targets[len(g.targets)-1-n*7%min(recent, len(g.targets))]
		how = slowButtons[n%len(slowButtons)]
		return clickOn(target.Channel, target.Message, how), how
	}
	how = slowCommands[n%len(slowCommands)]
	in = sim.Interact{Channel: g.channels[n%len(g.channels)], Name: how}
	if n%7 < 2 { // nobody can guess who is to see this command's answer
		in.Name, in.Options = "either", textOption("how", how)
	}
	return in, how
}

// send makes a use. The caller holds the mutex.
func (g *usage) send(in sim.Interact, how string) (sim.ID, error) {
	in.User = g.user(0, in.Channel)
	sent, err := g.Sim.Interact(in)
	if err != nil {
		return 0, err
	}
	u := &use{id: sent.ID, channel: in.Channel, at: time.Now(), how: how, clicked: in.Message}
	g.uses = append(g.uses, u)
	g.byText[fmt.Sprint("answer ", u.id)] = u
	return u.id, nil
}

// readAnswers gives the uses their new answers. The caller holds the mutex.
func (g *usage) readAnswers() {
	for _, s := range g.Sim.Ledger().ShownFrom(g.seen) {
		g.seen++
		u := g.byText[postingOf(s.Data).Content]
		if u == nil || slices.ContainsFunc(u.answers, func(a sim.Shown) bool { return a.Message == s.Message }) {
			continue
		}
		u.answers = append(u.answers, s)
		if u.clicked == 0 {
			g.targets = append(g.targets, s)
		}
	}
}

// between returns the uses of a time.
func (g *usage) between(from, to time.Time) (uses []use) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.readAnswers()
	for _, u := range g.uses {
		if !u.at.Before(from) && u.at.Before(to) {
			uses = append(uses, *u)
		}
	}
	return uses
}

// clickCollected clicks the button that only the answer's own collector or view knows, on some commands that were
// answered late and after a time. It returns how many those are.
func (g *usage) clickCollected(calls *recording, uses []use, after time.Time) (clicks int) {
	const enough = 14
	for _, u := range slices.Backward(uses) {
		if u.clicked != 0 || !u.late() || clicks == enough || !u.answers[0].At.After(after) {
			continue
		}
		// Discord shows an answer before the bot has the response. Only then does the bot begin to collect clicks.
		wait.For(g.T, "the bot collects clicks", func() error { return calls.mentions(fmt.Sprint("collects ", u.id)) })
		g.mu.Lock()
		_, err := g.send(clickOn(u.channel, u.answers[0].Message, "collected"), "collected")
		g.uses[len(g.uses)-1].command = &u
		g.mu.Unlock()
		g.Must(err)
		clicks++
	}
	return clicks
}
