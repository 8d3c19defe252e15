//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/wait"
	"github.com/botnode/botnode/node/lab"
)

// This file has the harms that the events of an absence could do to the users of community.js and community.py. Each
// also checks that the bot has done its job.

func absenceHarms() []kind {
	payments := absenceKinds("repeated-payment", payUntilConfirmed, "further payments")
	payments[0].long = false
	return slices.Concat(payments,
		absenceKinds("orphaned-form", submitToAnEndedProcess, "forms that are closed, and not stored"),
		absenceKinds("purge", purgeAmidChat, "messages that are deleted against the moderators' will"),
		absenceKinds("spam-filter", chatWithinTheLimit, "innocent members who are punished"),
		absenceKinds("counting", goOnCounting, "right numbers that are blamed"),
		absenceKinds("failed-deferrals", payWhileDiscordFails, "payments whose users saw an error"),
		absenceKinds("private-option", useInPrivate, "messages that give a private use away"),
		absenceKinds("one-question", askOneAtATime, "new questions that are refused"),
		absenceKinds("forms-after-chat", openFormsAfterChat, "forms that fail to open"),
	)
}

const (
	// repeatAfter is how long a user waits for a reaction, before he tries again.
	repeatAfter = 4 * time.Second
	// A user tries twice in the shorter absence, and three times in the longer one.
	shortAbsence = 5 * time.Second
	longAbsence  = 9 * time.Second
)

// repeater is a user who repeats what shows no reaction.
type repeater struct {
	*botRun
	// try returns the id of the message or the interaction, with which the bot's answer ends.
	try     func() sim.ID
	answer  string
	tries   []sim.ID
	triedAt time.Time
}

// act tries if that is due, and reports whether the user still lacks his answer.
func (r *repeater) act() (waits bool) {
	if slices.ContainsFunc(r.tries, r.isAnswered) {
		return false
	}
	if time.Since(r.triedAt) >= repeatAfter && !slices.ContainsFunc(r.tries, r.showsThinking) {
		r.triedAt = time.Now()
		r.tries = append(r.tries, r.try())
	}
	return true
}

func (r *repeater) isAnswered(id sim.ID) bool {
	return r.hasShown(func(v visible) bool { return v.Content == fmt.Sprint(r.answer, " ", id) })
}

// showsThinking is false for a click, whose deferral shows nothing.
func (r *repeater) showsThinking(id sim.ID) bool {
	return slices.ContainsFunc(r.Sim.Ledger().Interactions(), func(in sim.InteractionRecord) bool {
		return in.ID == id && in.Name != "" && in.Acked
	})
}

// wantOneTry checks that botnode has kept a slash command. With a lost node there may be no leader to defer it.
func (r *repeater) wantOneTry() {
	r.T.Helper()
	if r.node != nil && r.how != byNodeLoss && len(r.tries) != 1 {
		r.T.Errorf("the user of a slash command has needed %d tries", len(r.tries))
	}
}

func actAll(users ...*repeater) (waits bool) {
	for _, r := range users {
		waits = r.act() || waits
	}
	return waits
}

// useAs has the nth member of a channel's guild make an interaction.
func (s *site) useAs(n int, channel sim.ID, in sim.Interact) sim.ID {
	s.T.Helper()
	in.Channel = channel
	in.User = s.user(n, channel)
	sent, err := s.Sim.Interact(in)
	s.Must(err)
	return sent.ID
}

// writeAs has the nth member of a channel's guild write a message.
func (x *botRun) writeAs(n int, channel sim.ID, text string) sim.ID {
	x.T.Helper()
	return x.made(x.say(sim.Say{Channel: channel, User: x.user(n, channel), Content: text}))
}

// awaitFailureOrAnswer returns when Discord has the first answer to an interaction, or the time for that is over.
func (s *site) awaitFailureOrAnswer(id sim.ID) (isAnswered bool) {
	s.T.Helper()
	wait.Until(s.T, "the interaction is answered, or has failed", func() bool {
		r := s.interaction(id)
		isAnswered = r.Acked
		return isAnswered || time.Since(r.At) > deferral.AnswerWindow
	})
	return isAnswered
}

// payUntilConfirmed has three users pay once each: by a message, a click and a slash command.
func payUntilConfirmed(x *botRun) int {
	away := longAbsence
	if testing.Short() {
		away = shortAbsence
	}
	x.write("!shop")
	x.awaitMessage("shop")
	shop := x.Visible("shop")[0]
	payer := func(try func() sim.ID) *repeater { return &repeater{botRun: x, try: try, answer: "paid"} }
	typing := payer(func() sim.ID { return x.writeAs(1, x.channels[1], "!pay") })
	clicking := payer(func() sim.ID { return x.useAs(2, shop.Channel, clickOn(0, shop.ID, "pay")) })
	commanding := payer(func() sim.ID { return x.useAs(3, x.channels[2], sim.Interact{Name: "pay"}) })
	x.actDuringAnAbsence(away, beat, func(int, bool) bool { return actAll(typing, clicking, commanding) })
	commanding.wantOneTry()
	return len(x.records("payment")) - 3
}

// purgeAmidChat has moderators clear three messages, by a slash command and by a message, while members go on writing.
// Each means the three before his last try.
func purgeAmidChat(x *botRun) (wrong int) {
	const cleared = 3
	channels := x.channels[1:3]
	bySlash := func() sim.ID { return x.useAs(0, channels[0], sim.Interact{Name: "clear"}) }
	byMessage := func() sim.ID { return x.writeAs(0, channels[1], "!clear") }
	moderators := []*repeater{
		{botRun: x, answer: "cleared", try: bySlash},
		{botRun: x, answer: "cleared", try: byMessage},
	}
	written := make([][]sim.ID, len(channels))
	write := func() {
		for i, channel := range channels {
			written[i] = append(written[i], x.writeAs(1, channel, "hello"))
		}
	}
	for range cleared {
		write()
	}
	x.actDuringAnAbsence(longAbsence, time.Second, func(int, bool) bool {
		write()
		return actAll(moderators...)
	})
	moderators[0].wantOneTry()
	for i, m := range moderators {
		left := x.postings(channels[i])
		after, _ := slices.BinarySearch(written[i], m.tries[len(m.tries)-1])
		for n, id := range written[i] {
			isMeant := n >= after-cleared && n < after
			isLeft := slices.ContainsFunc(left, func(p posting) bool { return p.ID == id })
			if !isLeft && !isMeant {
				wrong++
			}
			if isLeft && isMeant {
				x.T.Errorf("moderator %d: message %d of %d is still there", i, n, len(written[i]))
			}
		}
	}
	return wrong
}

// chatWithinTheLimit has three members write every 1.6 s. The bot's filter allows four messages in 5 s.
func chatWithinTheLimit(x *botRun) (punished int) {
	const members, spammer, linesAfterwards = 3, 4, 4
	channel := x.channels[1]
	guild, _ := x.Sim.ChannelGuild(channel)
	isPunished := func(n int) bool { return x.member(guild, x.user(n, channel)).TimedOutUntil != "" }
	left := linesAfterwards
	x.actDuringAnAbsence(longAbsence, 1600*time.Millisecond, func(_ int, isBack bool) bool {
		for n := range members {
			x.writeAs(n+1, channel, "chat")
		}
		if isBack {
			left--
		}
		return left > 0
	})
	for range 5 {
		x.writeAs(spammer, channel, "chat")
	}
	wait.Until(x.T, "the spammer is timed out", func() bool { return isPunished(spammer) })
	for n := range members {
		if isPunished(n + 1) {
			punished++
		}
	}
	return punished
}

// goOnCounting has one member write every other number, and four others take turns with the rest.
func goOnCounting(x *botRun) int {
	const numbersAfterwards = 3
	number := 0
	count := func() {
		number++
		x.writeAs(number%2*(1+number/2%4), x.channels[1], fmt.Sprint("count ", number))
	}
	count()
	x.await("counted", 1)
	left := numbersAfterwards
	x.actDuringAnAbsence(longAbsence, time.Second, func(_ int, isBack bool) bool {
		count()
		if isBack {
			left--
		}
		return left > 0
	})
	wait.Until(x.T, "the last number is accepted", func() bool {
		return slices.Contains(x.recordedWords("counted"), fmt.Sprint(number))
	})
	return len(x.records("blamed"))
}

// payWhileDiscordFails has five users pay while Discord refuses all first answers. When the bot is back, and Discord
// has recovered, they try again.
func payWhileDiscordFails(x *botRun) int {
	const users = 5
	x.Inject(sim.Fault{Kind: "rest_error", Bucket: "interactions.callback", Count: 1 << 20})
	var failed []sim.ID
	secondsLeft := 3 // of the failure, when the bot is back
	x.actDuringAnAbsence(longAbsence, time.Second, func(i int, isBack bool) bool {
		if i < users {
			failed = append(failed, x.useAs(i, x.channels[1], sim.Interact{Name: "pay"}))
		}
		if isBack {
			secondsLeft--
		}
		if secondsLeft == 0 {
			x.Inject(sim.Fault{Kind: "clear"})
		}
		return secondsLeft > 0
	})
	for n := range users {
		x.awaitMessage(fmt.Sprint("paid ", x.useAs(n, x.channels[1], sim.Interact{Name: "pay"})))
	}
	x.awaitIdle()
	if slices.ContainsFunc(failed, x.awaitFailureOrAnswer) {
		x.T.Error("Discord has accepted an answer while it was to fail")
	}
	return len(x.records("payment")) - users
}

// useInPrivate has a user choose private:true for a command that has only answered in public.
func useInPrivate(x *botRun) int {
	for n := range 3 {
		x.awaitMessage(fmt.Sprint("profile ", x.useAs(n, x.channels[0], sim.Interact{Name: "profile"})))
	}
	x.awaitIdle()
	private := []map[string]any{{"name": "private", "type": 5, "value": true}}
	var uses []*sim.Interacted
	user := &repeater{botRun: x, answer: "profile", try: func() sim.ID {
		use, err := x.Sim.Interact(sim.Interact{Channel: x.channels[1], Name: "profile", Options: private})
		x.Must(err)
		uses = append(uses, use)
		return use.ID
	}}
	seen := map[sim.ID]bool{}
	x.actDuringAnAbsence(shortAbsence, beat, func(int, bool) bool {
		waits := user.act()
		for _, use := range uses {
			if first := x.original(use); first.ID != 0 && !first.private() {
				seen[first.ID] = true
			}
		}
		return waits
	})
	user.wantOneTry()
	return len(seen)
}

// askOneAtATime has three members write a question every 4 s, whose answer takes 3 s. A fourth asks one by a command.
func askOneAtATime(x *botRun) (refused int) {
	const members, newQuestions = 3, 12
	commanding := &repeater{botRun: x, answer: "answer"}
	commanding.try = func() sim.ID { return x.useAs(0, x.channels[members+1], sim.Interact{Name: "ask"}) }
	var asked []sim.ID
	x.actDuringAnAbsence(2*longAbsence, repeatAfter/members, func(i int, isBack bool) bool {
		id := x.writeAs(1+i%members, x.channels[1+i%members], "!ask")
		if isBack {
			asked = append(asked, id)
		}
		return commanding.act() || len(asked) < newQuestions
	})
	for _, id := range asked {
		isRefused := func() bool { return len(x.Visible(fmt.Sprint("refused ", id))) > 0 }
		wait.Until(x.T, "a new question has its reply", func() bool { return isRefused() || commanding.isAnswered(id) })
		if isRefused() {
			refused++
		}
	}
	commanding.wantOneTry()
	return refused
}

// openFormsAfterChat has members write ten lines while the bot is away. As soon as it is ready, they open 25 forms.
func openFormsAfterChat(x *botRun) (failed int) {
	const lines, forms, pause = 10, 25, 200 * time.Millisecond
	x.openForm()
	var uses []sim.ID
	x.actDuringAnAbsence(lines*time.Second, pause, func(i int, isBack bool) bool {
		if isBack {
			uses = append(uses, x.useAs(len(uses), x.channels[1], sim.Interact{Name: "apply"}))
		} else if time.Duration(i)*pause%time.Second == 0 {
			x.writeAs(i, x.channels[2], fmt.Sprint("line ", i))
		}
		return len(uses) < forms
	})
	for _, id := range uses {
		x.awaitFailureOrAnswer(id)
		isItsForm := func(s sim.Shown) bool { return s.Interaction == id && s.Kind == sim.ShownModal }
		if !slices.ContainsFunc(x.Sim.Ledger().ShownFrom(0), isItsForm) {
			failed++
		}
	}
	if failed == forms {
		x.T.Error("no form has opened")
	}
	return failed
}

// openForm returns the submission of a form that the bot waits for.
func (x *botRun) openForm() sim.Interact {
	x.T.Helper()
	command := x.useAs(1, x.channels[1], sim.Interact{Name: "apply"})
	wait.Until(x.T, "the form is open", func() bool { return slices.Contains(x.recordedIDs("opened"), command) })
	return lab.Submission(sim.Interact{}, fmt.Sprint("form-", command), map[string]string{"text": "a long story"})
}

// submitToAnEndedProcess submits a form again and again, while the bot is away and when it is back. Discord leaves a
// form open, with its text, unless it gets an answer. At last the user copies his text into a new form.
func submitToAnEndedProcess(x *botRun) (lost int) {
	form := x.openForm()
	var submissions []sim.ID
	x.actDuringAnAbsence(2*repeatAfter, repeatAfter, func(_ int, isBack bool) bool {
		submissions = append(submissions, x.useAs(1, x.channels[1], form))
		return !isBack
	})
	for _, id := range submissions {
		if x.awaitFailureOrAnswer(id) && !slices.Contains(x.recordedIDs("applied"), id) {
			lost++
		}
	}
	x.useAs(1, x.channels[1], x.openForm())
	x.awaitMessage("thanks")
	return lost
}
