//go:build workers && linux

package workers

import (
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/testproc"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// The buttons of a ticket panel work in the next process too. That a deploy does wait for the clicks that a collector
// or a view with a timeout takes is shown by the game of busyDeploy.
func TestDeployDoesntWaitForATicketPanel(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "panel", long: true}, byDeploy, deployAmidClicks)
	underBoth(t, kind{name: "panel-with-buttons"}, byDeploy, deployAmidClicks)
}

func deployAmidClicks(x *botRun) {
	// A deploy that takes one click for the use of a menu waits for 30 s, and with further clicks for two minutes.
	const longestWait = 10 * time.Second

	// As usual, the panel is older than the process.
	x.write("!panel")
	x.awaitMessage("panel")
	x.restart()
	x.pid = x.records("ready")[1].pid
	clicks := x.useThePanel()
	wait.Until(x.T, "users have their first answers", func() bool {
		return len(x.Visible("opened"))+len(x.Visible("closed")) >= 4
	})

	began := time.Now()
	x.beginUsualDeploy()
	if err := wait.Try(longestWait, func() error { return ended(x.pid) }); err != nil {
		x.T.Fatalf("the deploy still waits after %v: %s", longestWait, x.OK("joe", "worker", "status"))
	}
	x.T.Logf("FIGURE the old process ended after %.1f s", time.Since(began).Seconds())
	x.await("ready", 3)
	clicks.served(0)
	clicks.stop()
	if x.node == nil {
		return
	}
	back := x.records("ready")[2].at
	hasExpired := func(q question) bool { // the next process came too late for it
		return q.at.After(began) && back.Sub(q.at) > deferral.After && !x.interaction(q.id).Acked
	}
	wait.For(x.T, "each other click has the bot's answer", func() error {
		return shown(slices.DeleteFunc(clicks.read(), hasExpired), 1)
	})
}

// beginUsualDeploy is beginRestart with the default wait for a quiet moment.
func (x *botRun) beginUsualDeploy() {
	x.T.Helper()
	if x.node == nil {
		x.beginRestart()
		return
	}
	joe := x.Nodes["joe"]
	x.spawn("restart", joe.Machine, testproc.Options{
		Args: []string{"worker", "restart"}, Env: []string{"BOTNODE_HTTP=http://" + joe.HTTP},
	})
}

// useThePanel starts four clicks a second. If tickets have a button, every other click closes the newest ticket.
func (x *botRun) useThePanel() *load {
	panel := x.Visible("panel")[0]
	ticketsHaveButtons := slices.Contains(x.Env, "KIND=panel-with-buttons")
	l := &load{site: x.site, answered: func(questions []question, p sim.Posted) int {
		if p.Content != "opened" && p.Content != "closed" {
			return -1
		}
		return slices.IndexFunc(questions, func(q question) bool { return q.id == p.Interaction })
	}}
	return l.ask(4, func(i int, _ sim.ID) (sim.ID, error) {
		click := clickOn(panel.Channel, panel.ID, "open")
		if tickets := x.Visible("opened"); ticketsHaveButtons && i%2 == 1 && len(tickets) > 0 {
			click = clickOn(panel.Channel, tickets[len(tickets)-1].ID, "close")
		}
		click.User = x.user(i, panel.Channel)
		sent, err := x.Sim.Interact(click)
		if err != nil {
			return 0, err
		}
		return sent.ID, nil
	})
}
