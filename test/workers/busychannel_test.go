//go:build workers && linux

package workers

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/wait"
)

const (
	// Discord allows a channel channelBurst messages at once, and then one in each channelPause.
	channelBurst = 5
	channelPause = time.Second
	// busyPause is the time between two commands in the busy channel, which leaves a fifth of its limit free.
	busyPause = 1250 * time.Millisecond
	// missedCommands come during the outage, and busyCommands outlast the catch-up.
	missedCommands = int(longOutage / busyPause)
	busyCommands   = 7 * missedCommands
)

// A channel near its rate limit has little of it left for a backlog, with the pace or without it. The figures show
// what that does to the bot's other users.
func TestBacklogOfAChannelNearItsRateLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the channel takes two minutes to catch up")
	}
	t.Parallel()
	useRateLimits(t)
	var runs []subtest
	for _, lib := range []library{discordJS, discordPy} {
		for _, paced := range []bool{true, false} {
			runs = append(runs, subtest{fmt.Sprintf("%s/pace=%t", lib.name, paced), func(t *testing.T) {
				k := kind{name: "busy-channel", flags: replayingAll(fmt.Sprint("--worker-pace=", paced))}
				catchUpInABusyChannel(newBotRun(t, k, withProgram(lib.command(t), "starts"), byKill, true), paced)
			}})
		}
	}
	together(t, runs...)
}

func catchUpInABusyChannel(x *botRun, paced bool) {
	x.awaitIdle()
	bringBack := x.takeAway()
	var busy, quiet, slash []question
	each(busyPause, func(i int) bool {
		if i == missedCommands {
			bringBack()
		}
		busy = append(busy, x.sendNote(x.channels[1], "busy", i))
		switch i % 4 {
		case 0:
			quiet = append(quiet, x.sendNote(x.channels[2], "quiet", len(quiet)))
		case 2:
			used, err := x.Sim.Interact(sim.Interact{Channel: x.channels[3], Name: "render"})
			x.Must(err)
			slash = append(slash, question{at: time.Now(), id: used.ID})
		}
		return len(busy) < busyCommands
	})
	wait.For(x.T, "each command has one answer", func() error {
		x.findNotes(busy, "busy")
		x.findNotes(quiet, "quiet")
		for i, q := range slash {
			isOther := func(p sim.Posted) bool { return p.Interaction != q.id }
			slash[i].answers = slices.DeleteFunc(x.Visible("done"), isOther)
		}
		return shown(slices.Concat(busy, quiet, slash), 1)
	})
	back := x.records("ready")[1].at
	x.T.Logf("FIGURE after %.0f s away, slow for %.0f s in the busy channel, %.0f s in another, %.0f s by slash",
		back.Sub(busy[0].at).Seconds(), slowFor(busy, back), slowFor(quiet, back), slowFor(slash, back))

	x.wantNotesInOrder("busy", len(busy))
	// The libraries may reorder the answers of commands that overlap, as they do once a replay has sped up.
	if paced && !slices.IsSortedFunc(busy[:missedCommands], byAnswer) {
		x.T.Error("the commands of the outage are answered out of order")
	}
	x.wantChannelLimitUsed(busy)
	requests := x.Sim.Ledger().Requests()
	isAccepted := func(r sim.Request) bool { return r.Status != http.StatusTooManyRequests }
	x.wantNone(len(slices.DeleteFunc(requests, isAccepted)), len(requests), "requests got a 429")
}

func (x *botRun) sendNote(channel sim.ID, series string, i int) question {
	x.T.Helper()
	id, err := x.say(sim.Say{Channel: channel, Content: fmt.Sprintf("!note %s%d.", series, i)})
	x.Must(err)
	return question{at: time.Now(), id: id, channel: channel}
}

// findNotes gives the questions of a series their answers.
func (x *botRun) findNotes(questions []question, series string) {
	for i := range questions {
		questions[i].answers = x.Visible(fmt.Sprintf("noted %s%d.", series, i))
	}
}

// wantNotesInOrder checks that each command of a series has begun once, and in its turn.
func (x *botRun) wantNotesInOrder(series string, n int) {
	x.T.Helper()
	begun := slices.DeleteFunc(x.records("notes"), func(c call) bool { return !strings.Contains(c.text, series) })
	wrong := 0
	for i, c := range begun {
		if !strings.HasSuffix(c.text, fmt.Sprintf("%s%d.", series, i)) {
			wrong++
		}
	}
	x.wantNone(wrong, n, "commands began twice, or out of turn")
}

func byAnswer(a, b question) int { return a.answers[0].At.Compare(b.answers[0].At) }

// wantChannelLimitUsed compares the answers that the channel has got while it was behind with what Discord allowed.
func (x *botRun) wantChannelLimitUsed(busy []question) {
	x.T.Helper()
	const (
		answers = 3 * missedCommands // even at the full limit, the channel is still behind after so many
		least   = 0.85               // at 0.8 it would never catch up
	)
	answered := slices.SortedFunc(slices.Values(busy), byAnswer)
	took := answered[answers-1].answers[0].At.Sub(answered[0].answers[0].At)
	allowed := channelBurst + int(took/channelPause)
	x.T.Logf("FIGURE the channel got %d of the %d messages that Discord allowed", answers, allowed)
	if float64(answers) < least*float64(allowed) {
		x.T.Errorf("the channel's rate limit was left unused: %d of %d messages", answers, allowed)
	}
}

// slowFor returns the seconds from a moment to the last answer that took over a second.
func slowFor(questions []question, from time.Time) (seconds float64) {
	for _, q := range questions {
		if !q.answeredWithin(time.Second) {
			seconds = max(seconds, q.answers[0].At.Sub(from).Seconds())
		}
	}
	return seconds
}
