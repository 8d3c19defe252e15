//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/testcluster"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/lab"
)

// The users of a busy deploy act every half second, which is one beat.
const (
	beat        = 500 * time.Millisecond
	ticketBeats = 2  // between two tickets
	moveBeats   = 4  // between two moves of the game
	gameMoves   = 18 // the game lasts 34 s, which is longer than a drain
	formBeat    = 20 // the first form is submitted when a process that started at once would have loaded
	finalBeats  = 4  // users go on for so long when the new process has loaded
)

// crowd is what users have asked of the bank during a deploy.
type crowd struct {
	*bank
	game      string
	forms     []form
	transfers []string
	tickets   []string
}

// form is the form that begins a giveaway.
type form struct {
	request    string
	submission sim.ID
}

// busyDeploy deploys while a game is in progress, and a menu and two forms are open. Meanwhile users transfer coins
// and open tickets. One form is submitted during the deploy, and the other after it.
func (b *bank) busyDeploy() {
	coins := b.db.get("coins:eve")
	c := &crowd{bank: b}
	c.game = c.openGame()
	c.openGame() // nobody plays this one
	c.forms = []form{c.openForm(), c.openForm()}

	began := time.Now()
	command := b.beginDeploy()
	c.act(command)
	b.succeeds(command)
	b.awaitProcess()
	if command != nil {
		took := time.Since(began).Round(time.Second)
		b.T.Logf("FIGURE the deploy took %v, and said:\n%s", took, command.Log())
		b.Wants("the deploy", 0, 0, command.Log(), "waiting for a quiet moment, at most", "a menu", "--now")
	}

	confirmed := len(b.thoseTold("done", c.transfers...))
	b.T.Logf("FIGURE %d transfers and %d tickets", len(c.transfers), len(c.tickets))
	b.count("confirmed transfers that aren't stored", confirmed-(b.db.get("coins:eve")-coins))
	b.count("transfers that were refused for no reason", len(b.thoseTold("refused", c.transfers...)))
	b.count("commands without an answer", len(b.thoseTold("", slices.Concat(c.transfers, c.tickets)...)))
	b.count("games that were cut off", c.gamesCutOff())
	c.submit(&c.forms[1])
	b.count("tickets whose button is dead", c.deadTickets())
	b.count("giveaways that neither end nor fail visibly", c.lostGiveaways())
}

func (c *crowd) openGame() string {
	request := c.slash("game", fmt.Sprint(gameMoves))
	c.awaitMessage(request + " score 0")
	return request
}

func (c *crowd) openForm() form {
	request := c.slash("giveaway")
	wait.Until(c.T, "the form is shown", func() bool {
		return c.hasShown(func(v visible) bool { return v.Title == "form-"+numberOf(request) })
	})
	c.settle()
	return form{request: request}
}

func (c *crowd) submit(f *form) {
	inputs := map[string]string{"name": "a cake"}
	f.submission = c.interact(lab.Submission(sim.Interact{}, "form-"+numberOf(f.request), inputs))
}

// act returns when the game's last move is made, and the new process has served for a while.
func (c *crowd) act(command testcluster.Process) {
	const longestDeploy = 4 * time.Minute // the wait for a quiet moment, a drain and a start
	began := time.Now()
	beatsServed := 0 // by the new process
	each(beat, func(i int) bool {
		c.transfers = append(c.transfers, c.slash("transfer", "ann", "eve"))
		playing := i < gameMoves*moveBeats
		if i%ticketBeats == 0 {
			c.tickets = append(c.tickets, c.slash("ticket"))
		}
		if playing && i%moveBeats == 0 {
			c.click(c.game, "hit")
		}
		if i == formBeat {
			c.submit(&c.forms[0])
		}
		if c.deployHasEnded(command) {
			beatsServed++
		}
		if time.Since(began) > longestDeploy {
			c.T.Fatal("the deploy doesn't end")
		}
		return playing || beatsServed < finalBeats
	})
}

func (c *crowd) deployHasEnded(command testcluster.Process) bool {
	if command != nil {
		return !command.Alive()
	}
	loaded := c.records("loaded")
	return loaded[len(loaded)-1].pid != c.pid
}

func (c *crowd) gamesCutOff() int {
	won := c.hasShown(func(v visible) bool { return v.Content == fmt.Sprint(c.game, " score ", gameMoves) })
	if won && c.db.get("prize:"+numberOf(c.game)) == gameMoves {
		return 0
	}
	return 1
}

// deadTickets presses the button of each ticket, and counts those that stay open.
func (c *crowd) deadTickets() (dead int) {
	opened := c.thoseTold("done", c.tickets...)
	for _, ticket := range opened {
		c.click(ticket, "close")
	}
	c.settle()
	for _, ticket := range opened {
		if c.told("close "+numberOf(ticket)) != "done" || c.db.get("ticket:"+numberOf(ticket)) != 0 {
			dead++
		}
	}
	return dead
}

// lostGiveaways lets the last day of the giveaways pass. A form has failed visibly if Discord got no answer in time.
func (c *crowd) lostGiveaways() (lost int) {
	const (
		answerWindow = 3 * time.Second
		jobPatience  = 10 * time.Second // the bot looks twice a second
	)
	for _, f := range c.forms {
		wait.Until(c.T, "the form is answered, or has failed", func() bool {
			r := c.interaction(f.submission)
			return r.Acked || time.Since(r.At) > answerWindow
		})
	}
	c.db.set("today", c.db.get("today")+1)
	for _, f := range c.forms {
		if !c.interaction(f.submission).Acked {
			continue
		}
		drawn := func() error { return wait.That(c.told("winner "+numberOf(f.request)) == "drawn", "no winner") }
		if wait.Try(jobPatience, drawn) != nil {
			lost++
		}
	}
	return lost
}

// hasShown looks at all messages, edits and forms so far.
func (s *site) hasShown(is func(visible) bool) bool {
	return slices.ContainsFunc(s.Sim.Ledger().ShownFrom(0), func(shown sim.Shown) bool {
		return is(postingOf(shown.Data).visible)
	})
}

func (s *site) interaction(id sim.ID) sim.InteractionRecord {
	all := s.Sim.Ledger().Interactions()
	return all[slices.IndexFunc(all, func(r sim.InteractionRecord) bool { return r.ID == id })]
}
