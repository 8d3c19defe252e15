//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// longOutage is how long the bots are away in the long form.
const longOutage = 30 * time.Second

// The commands read a value, and use it 2 s later. Users give one every 3 s, so no two overlap unless a backlog is
// replayed too fast.
func TestSlowCommandsOfABacklogStayApart(t *testing.T) {
	t.Parallel()
	underBoth(t, kind{name: "slash-tickets"}, byKill, openTicketsBySlash)
	underBoth(t, kind{name: "numbered-tickets", flags: replayingAll(), long: true}, byKill, openTickets)
	underBoth(t, kind{name: "one-history", flags: replayingAll(), long: true}, byKill, askTheModel)
}

// openTicketsBySlash has three users ask while the bot is away. Under a plain supervisor they wait for its return.
func openTicketsBySlash(x *botRun) {
	const users = 3
	x.File("tickets.txt", "0")
	bringBack := x.takeAway()
	if x.node == nil {
		bringBack()
		x.awaitRestart()
	}
	each(3*time.Second, func(i int) bool {
		x.useAs(i, x.channels[0], sim.Interact{Name: "ticket", Options: textOption("user", fmt.Sprint("user", i))})
		return i+1 < users
	})
	if x.node != nil {
		bringBack()
	}
	x.wantOwnNumbers(x.awaitTold("ticket", users))
}

func openTickets(x *botRun) {
	x.File("tickets.txt", "0")
	x.wantOwnNumbers(x.useSlowly("ticket"))
}

func (x *botRun) wantOwnNumbers(numbers map[string]string) {
	x.T.Helper()
	holders := map[string]int{}
	for _, number := range numbers {
		holders[number]++
	}
	shared := 0
	for _, number := range numbers {
		if holders[number] > 1 {
			shared++
		}
	}
	x.wantNone(shared, len(numbers), "tickets share a number")
}

func askTheModel(x *botRun) {
	histories := x.useSlowly("ask")
	mixed := 0
	for user, history := range histories {
		if history != user {
			mixed++
		}
	}
	x.wantNone(mixed, len(histories), "histories have another user's text")
}

func (x *botRun) wantNone(harmed, all int, what string) {
	x.T.Helper()
	if harmed > 0 {
		x.T.Errorf("%d of %d %s", harmed, all, what)
		return
	}
	x.T.Logf("FIGURE 0 of %d %s", all, what)
}

// useSlowly has a new user say "!VERB USER" every 3 s, while the bot is away and then until it is prompt again. It
// returns what each user was told.
func (x *botRun) useSlowly(verb string) map[string]string {
	const (
		pause          = 3 * time.Second
		longestCatchUp = 3 * time.Minute
	)
	bringBack := x.takeAway()
	users := 0
	each(pause, func(i int) bool {
		elapsed := time.Duration(i) * pause
		if elapsed > longOutage+longestCatchUp {
			x.T.Fatalf("the bot hasn't caught up within %v", longestCatchUp)
		}
		previousIsAnswered := len(x.Visible(fmt.Sprintf("%s user%d ", verb, i-1))) > 0
		x.write(fmt.Sprintf("!%s user%d", verb, i))
		users++
		if elapsed == longOutage {
			bringBack()
			x.await("ready", 2)
		}
		return elapsed <= longOutage || !previousIsAnswered
	})
	x.awaitRestart()

	if x.node == nil {
		users = len(x.records("begins")) // the others are lost
	}
	return x.awaitTold(verb, users)
}

// awaitTold returns the rest of each answer "VERB USER ...", by its user.
func (x *botRun) awaitTold(verb string, users int) map[string]string {
	x.T.Helper()
	wait.Until(x.T, "all users have their answers", func() bool { return len(x.Visible(verb+" ")) >= users })
	told := map[string]string{}
	for _, p := range x.Visible(verb + " ") {
		words := strings.Fields(p.Content)
		told[words[1]] = words[2]
	}
	return told
}

// The bot gets 20 commands a second, which take 1 to 3 s each.
func TestBusyBotCatchesUp(t *testing.T) {
	underBoth(t, kind{name: "busy", long: true}, byKill, catchUpWhileBusy)
}

func catchUpWhileBusy(x *botRun) {
	const perSecond = 20
	commands := x.commands(perSecond, "work")
	commands.served(0)
	gone := time.Now()
	bringBack := x.takeAway()
	started := time.Now()
	wait.Until(x.T, "the outage is over", func() bool { return time.Since(gone) >= longOutage })
	bringBack()

	wait.Until(x.T, "the new process has begun a command", func() bool {
		begun := x.records("begins")
		return begun[len(begun)-1].pid != x.pid
	})
	back := time.Now()
	completions := x.autocompletions(5)
	behind := x.timeUntilPrompt(commands, back)
	completions.stop()
	commands.stop()
	x.awaitRestart()

	away := back.Sub(gone)
	goal.TimesAtMost(x.T, "until prompt again; control: the outage", 1, []time.Duration{behind}, []time.Duration{away})
	x.wantPromptChoices(completions.read())
	if x.node != nil {
		x.wantBegunOnce(commands.askedAfter(started), "commands")
	}
}

// autocompletions starts users who type the option of /work.
func (s *site) autocompletions(perSecond int) *load {
	l := &load{site: s, answered: func([]question, sim.Posted) int { return -1 }} // choices are no messages
	options := textOption("text", "ca")
	options[0]["focused"] = true
	return l.ask(perSecond, func(i int, channel sim.ID) (sim.ID, error) {
		typing := sim.Interact{Type: 4, Channel: channel, User: s.user(i, channel), Name: "work", Options: options}
		sent, err := s.Sim.Interact(typing)
		if err != nil {
			return 0, err
		}
		return sent.ID, nil
	})
}

func (x *botRun) wantPromptChoices(completions []question) {
	x.T.Helper()
	const deadline = 3 * time.Second // Discord's
	wait.Until(x.T, "the last autocompletion has had its time", func() bool {
		return time.Since(completions[len(completions)-1].at) > deadline
	})
	late := 0
	var slowest time.Duration
	for _, q := range completions {
		r := x.interaction(q.id)
		took := r.Answered.Sub(r.At)
		slowest = max(slowest, took)
		if !r.Acked {
			late++
		}
	}
	goal.AtMost(x.T, "the slowest autocompletion", time.Second, []time.Duration{slowest}, nil)
	x.wantNone(late, len(completions), "autocompletions were answered late, or never")
	x.wantBegunOnce(completions, "autocompletions")
}

// wantBegunOnce asks the bot's records, since Discord shows only the first of two answers.
func (x *botRun) wantBegunOnce(questions []question, what string) {
	x.T.Helper()
	const patience = 10 * time.Second // the last questions may still be on their way
	wrong := 0
	_ = wait.Try(patience, func() error {
		begins := x.begins()
		beganOnce := func(q question) bool { return len(begins[q.id.String()]) == 1 }
		wrong = len(slices.DeleteFunc(slices.Clone(questions), beganOnce))
		return wait.That(wrong == 0, "not yet")
	})
	x.wantNone(wrong, len(questions), what+" didn't begin exactly once")
}

// begins returns the times at which listeners have begun, by the id of their interaction.
func (x *botRun) begins() map[string][]time.Time {
	begins := map[string][]time.Time{}
	for _, c := range x.records("begins") {
		id := strings.Fields(c.text)[2]
		begins[id] = append(begins[id], c.at)
	}
	return begins
}

// timeUntilPrompt waits until the commands of five seconds have all begun promptly. It returns the time from a moment
// to the last command that began late.
func (x *botRun) timeUntilPrompt(commands *load, from time.Time) (behind time.Duration) {
	x.T.Helper()
	const (
		prompt         = time.Second
		window         = 5 * time.Second
		longestCatchUp = 4 * time.Minute
	)
	each(time.Second, func(int) bool {
		now := time.Now()
		if now.Sub(from) > longestCatchUp {
			x.T.Fatalf("the bot hasn't caught up within %v", longestCatchUp)
		}
		begins := x.begins()
		hasWaited := func(q question) bool {
			times := begins[q.id.String()]
			if len(times) == 0 {
				return now.Sub(q.at) > prompt
			}
			return times[0].Sub(q.at) > prompt
		}
		return now.Sub(from) < window || slices.ContainsFunc(commands.askedAfter(now.Add(-window)), hasWaited)
	})
	begins := x.begins()
	for _, q := range commands.read() {
		if times := begins[q.id.String()]; len(times) > 0 && times[0].Sub(q.at) > prompt {
			behind = max(behind, times[0].Sub(from))
		}
	}
	return behind
}

// For a minute the bot gets twice as many commands as it can take, and then few. It has to work off what is left,
// which a plain supervisor's bot would have lost, so the control is botnode without the pace.
func TestPaceAddsNothingToAnOverload(t *testing.T) {
	if testing.Short() {
		t.Skip("long form: the overload lasts a minute")
	}
	t.Parallel()
	useRateLimits(t)
	inEachLibrary(t, func(t *testing.T, command []string) {
		const noise = 5 * time.Second // two runs without the pace differ by about 2 s
		command = withProgram(command, "starts")
		var paced, unpaced time.Duration
		together(t,
			subtest{"paced", func(t *testing.T) { paced = overload(t, command) }},
			subtest{"unpaced", func(t *testing.T) { unpaced = overload(t, command, "--worker-pace=false") }},
		)
		t.Logf("FIGURE prompt again after %.1f s, and after %.1f s without the pace", paced.Seconds(), unpaced.Seconds())
		if paced > unpaced+noise {
			t.Errorf("the pace has added %v", paced-unpaced)
		}
	})
}

// overload returns the time from the end of the overload until the bot is prompt again.
func overload(t *testing.T, command []string, flags ...string) time.Duration {
	const perSecond = 20
	x := newBotRun(t, kind{name: "overloaded", flags: flags}, command, byItself, true)
	heavy := x.commands(perSecond, "render")
	began := time.Now()
	each(time.Second, func(int) bool { return time.Since(began) < time.Minute })
	heavy.stop()
	relieved := time.Now()
	light := x.commands(1, "render")
	if len(flags) == 0 {
		x.wantLagInTheStatus(heavy)
	}
	behind := x.timeUntilPrompt(light, relieved)
	x.wantBegunOnce(heavy.read(), "commands")
	if t.Failed() {
		t.Log(x.OK("joe", "worker", "status"))
	}
	return behind
}

// wantLagInTheStatus compares what the status says with the age of the oldest command that hasn't begun.
func (x *botRun) wantLagInTheStatus(commands *load) {
	x.T.Helper()
	begins := x.begins()
	waiting := slices.DeleteFunc(commands.read(), func(q question) bool { return len(begins[q.id.String()]) > 0 })
	lag := time.Since(waiting[0].at)
	w, err := x.node.worker()
	x.Must(err)
	said := time.Duration(w.WaitingMS) * time.Millisecond
	x.T.Logf("FIGURE the bot is %.1f s behind, and the status says %.1f s", lag.Seconds(), said.Seconds())
	if (said - lag).Abs() > lag/4 {
		x.T.Errorf("the bot is %v behind, but the status says %v", lag, said)
	}
	if err := x.node.says("behind its events", "worker", "status"); err != nil {
		x.T.Error(err)
	}
}
