//go:build workers && linux

package workers

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/botnode/botnode/internal/testkit/goal"
	"github.com/botnode/botnode/internal/testkit/wait"
)

// backlog has users give commands while the bot is away. Two of them need what the bot loads at its start. Then three
// users pay the same user, a second apart.
func (b *bank) backlog(send sender, takeAway func() (bringBack func())) {
	coins := b.db.get("coins:bob")
	b.db.set("bank:dan", 0)
	payers := []string{"ann", "bob", "cat"}
	for _, payer := range payers {
		b.db.set("bank:"+payer, openingBalance)
	}

	earlierCalls := len(b.calls.read())
	bringBack := takeAway()
	balance := send(b, "balance", "lee")
	deposit := send(b, "deposit", "bob")
	var payments []string
	each(time.Second, func(i int) bool {
		payments = append(payments, send(b, "pay", payers[i], "dan"))
		return len(payments) < len(payers)
	})
	bringBack()
	b.awaitProcess()
	if b.node != nil { // a new message passes the commands that wait, and their events may end before their work does
		wait.Until(b.T, "the commands are answered", func() bool {
			return len(b.thoseTold("", append(payments, balance, deposit)...)) == 0
		})
	}

	wrongBalances := 0
	if told := b.told(balance); told != "" && told != fmt.Sprint(b.db.get("coins:lee")) {
		wrongBalances++
	}
	b.count("wrong balances that users were told", wrongBalances)
	b.count("confirmed deposits that aren't stored", len(b.thoseTold("done", deposit))-(b.db.get("coins:bob")-coins))
	confirmed := 100 * len(b.thoseTold("done", payments...))
	debited := 0
	for _, payer := range payers {
		debited += openingBalance - b.db.get("bank:"+payer)
	}
	b.count("coins that were debited, and not confirmed", debited-confirmed)
	lost := confirmed - b.db.get("bank:dan")
	if lost > 0 {
		b.T.Logf("the steps of the payments: %q", timeline(b.calls.read()[earlierCalls:]))
	}
	b.count("coins that were confirmed, and not credited", lost)
	b.count("commands without an answer", len(b.thoseTold("", append(payments, balance, deposit)...)))
}

func timeline(calls []call) (steps []string) {
	for _, c := range calls {
		steps = append(steps, fmt.Sprintf("%s %.2f", c.kind, c.at.Sub(calls[0].at).Seconds()))
	}
	return steps
}

// killProcess ends the bot with kill -9, and keeps the next process from logging in.
func (b *bank) killProcess() (bringBack func()) {
	release := b.hold("start")
	if b.node == nil {
		b.stopPlain(syscall.SIGKILL)
		return release
	}
	b.Must(syscall.Kill(b.pid, syscall.SIGKILL))
	b.awaitEnd()
	return release
}

// deployIdleBot begins a deploy, and keeps the next process from logging in.
func (b *bank) deployIdleBot() (bringBack func()) {
	release := b.hold("start")
	starts := len(b.records("started"))
	command := b.beginDeploy()
	b.await("started", starts+1)
	if err := ended(b.pid); err != nil {
		b.T.Errorf("the new process has started beside the old one: %v", err)
	}
	return func() {
		release()
		b.succeeds(command)
	}
}

// backlogOfMessages has all machines down, so that no command can be deferred. Only the full replay answers the users.
func (b *bank) backlogOfMessages() {
	if b.node != nil {
		b.OK("joe", "config", "set", "worker_replay=all")
		defer b.OK("joe", "config", "set", "worker_replay=current")
	}
	b.backlog((*bank).typed, b.killMachines)
}

// killMachines ends all nodes. When they are back, Discord replays in one burst what they have missed.
func (b *bank) killMachines() (bringBack func()) {
	if b.node == nil {
		return b.killProcess()
	}
	b.node.kill(nodes...)
	return func() {
		b.node.launch(nodes...)
		wait.For(b.T, "the cluster is well", b.node.well)
	}
}

// catchUp has a deploy take five seconds more than the bot's start, under 20 commands a second.
func (b *bank) catchUp() {
	const prompt = time.Second
	l := b.commands(20, "work")
	l.served(0)
	bringBack := b.deployIdleBot()
	asked := len(l.read())
	wait.Until(b.T, "100 commands wait", func() bool { return len(l.read()) >= asked+100 })
	bringBack()
	wait.For(b.T, "answers are prompt again", func() error {
		questions := l.read()
		second := questions[len(questions)-40 : len(questions)-20]
		late := slices.ContainsFunc(second, func(q question) bool { return !q.answeredWithin(prompt) })
		return wait.That(!late, "a command of %s has waited", second[0].at.Format(time.StampMilli))
	})
	l.stop()
	b.awaitProcess()

	unanswered := 0
	wrong := 0
	for _, q := range l.read() {
		switch {
		case len(q.answers) == 0:
			unanswered++
			if b.node != nil {
				b.T.Logf("the command %d of %s has no answer", q.id, q.at.Format(time.StampMilli))
			}
		case len(q.answers) > 1 || b.db.get(fmt.Sprint("work:", q.id)) != 1:
			wrong++
		}
	}
	b.count("commands without an answer", unanswered)
	b.count("confirmed commands that aren't stored and answered once", wrong)
	if b.node == nil {
		return
	}
	away, behind := recovery(l.read(), prompt)
	goal.TimesAtMost(b.T, "until prompt again; control: the outage", 2, []time.Duration{behind}, []time.Duration{away})
}

func (q question) answeredWithin(limit time.Duration) bool {
	return len(q.answers) > 0 && q.answers[0].At.Sub(q.at) <= limit
}

// recovery returns the longest time without an answer, and the time from its end to the last answer that was late.
func recovery(questions []question, prompt time.Duration) (away, behind time.Duration) {
	var answers []time.Time
	var back, lastLate time.Time
	for _, q := range questions {
		if len(q.answers) == 0 {
			continue
		}
		at := q.answers[0].At
		answers = append(answers, at)
		if !q.answeredWithin(prompt) && at.After(lastLate) {
			lastLate = at
		}
	}
	slices.SortFunc(answers, time.Time.Compare)
	for i := 1; i < len(answers); i++ {
		if silence := answers[i].Sub(answers[i-1]); silence > away {
			away = silence
			back = answers[i]
		}
	}
	return away, max(0, lastLate.Sub(back))
}
