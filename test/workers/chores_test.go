//go:build workers && linux

package workers

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

func TestPurgeFailsNoLateAnswer(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "purges", program: "chores", long: true}, byKill, purgeDuringARestart)
}

// purgeDuringARestart has /clear and another command wait in one channel. In a second channel, a moderator deletes the
// "thinking" of a third command. Under a plain supervisor the commands are lost, and their users repeat them.
func purgeDuringARestart(x *botRun) {
	purged := x.channels[1]
	moderated := x.channels[2]
	// Only a command that has answered in public gets a public deferral.
	x.awaitListener(x.slashIn(x.channels[3], "clear"))
	x.awaitListener(x.slashIn(x.channels[3], "roll"))
	for _, text := range []string{"kept", "spam", "more spam"} {
		_, err := x.say(sim.Say{Channel: purged, Content: text})
		x.Must(err)
	}
	x.ping("written")

	bringBack := x.takeAway()
	settle := func(in *sim.Interacted) { x.awaitThinking(in) }
	if x.node == nil {
		bringBack()
		x.awaitRestart()
		settle = x.awaitListener
	}
	purge := x.slashIn(purged, "clear")
	settle(purge)
	beside := x.slashIn(purged, "roll")
	deleted := x.slashIn(moderated, "roll")
	settle(beside)
	if x.node != nil {
		x.Must(x.Sim.DeleteMessage(moderated, x.awaitThinking(deleted)))
		bringBack()
		x.awaitRestart()
	}
	for _, in := range []*sim.Interacted{purge, beside, deleted} {
		x.awaitListener(in)
	}
	x.wantChannel(purged, "kept", "cleared", "rolled")
	x.wantChannel(moderated, "rolled")
	x.wantNone(len(x.records("started"))-2, 3, "commands have crashed the bot")
}

func (x *botRun) slashIn(channel sim.ID, name string) *sim.Interacted {
	x.T.Helper()
	in, err := x.Sim.Interact(sim.Interact{Channel: channel, User: x.user(0, channel), Name: name})
	x.Must(err)
	return in
}

func (x *botRun) awaitListener(in *sim.Interacted) {
	x.T.Helper()
	wait.For(x.T, "the command has ended well", func() error { return x.calls.mentions(fmt.Sprint("ends 0 ", in.ID)) })
}

// awaitThinking returns the message of an interaction's deferral.
func (x *botRun) awaitThinking(in *sim.Interacted) sim.ID {
	x.T.Helper()
	wait.Until(x.T, "the command is deferred", func() bool { return x.interaction(in.ID).Acked })
	path := fmt.Sprintf("/api/v10/webhooks/%d/%s/messages/@original", sim.BotID, in.Token)
	response := httptest.NewRecorder()
	x.Sim.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
	return postingOf(response.Body.Bytes()).ID
}

func (x *botRun) wantChannel(channel sim.ID, want ...string) {
	x.T.Helper()
	var texts []string
	for _, p := range x.postings(channel) {
		texts = append(texts, p.Content)
	}
	if !slices.Equal(texts, want) {
		x.T.Errorf("the channel has %q, want %q", texts, want)
	}
}

func TestRemindersOfABacklogHoldNothingUp(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "reminders", program: "chores", long: true}, byKill, remindDuringARestart)
}

func remindDuringARestart(x *botRun) {
	const (
		gap    = 5 * time.Second // the longest time for which an event holds the next one up
		prompt = 3 * time.Second
	)
	reminders := []string{"unawaited", "awaited", "unawaited"}
	bringBack := x.takeAway()
	each(gap, func(i int) bool {
		if i < len(reminders) {
			x.write("!remind " + reminders[i])
		}
		return i < len(reminders)
	})
	bringBack()
	x.await("ready", 2)
	asked := time.Now()
	x.ping("new")
	waited := x.records("pinged")[1].at.Sub(asked)
	x.T.Logf("FIGURE a new command has waited %.2f s", waited.Seconds())
	if waited > prompt {
		x.T.Errorf("a new command has waited %v", waited)
	}
	if x.node != nil {
		x.wantNone(len(reminders)-len(x.records("reminds")), len(reminders), "reminders are lost")
	}
}
