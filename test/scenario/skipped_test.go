//go:build unix

package scenario

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/sim"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/testkit/simtest"
	"github.com/botnode/botnode/internal/testkit/testworker"
)

// absentBot is a worker that answers nothing, and that a test keeps from logging in.
type absentBot struct {
	*cluster
	isHeld  atomic.Bool
	process atomic.Pointer[testworker.Process]
	calls   atomic.Int32 // for interactions
	guild   sim.ID
	user    sim.ID
	menu    *sim.Said
}

func (b *absentBot) script(p *testworker.Process) {
	b.process.Store(p)
	for b.isHeld.Load() {
		p.Sleep(time.Second)
	}
	const intents = discord.IntentGuilds | discord.IntentGuildMembers | discord.IntentGuildMessages
	p.Serve(intents, func(e *testworker.Event) error {
		if e.Type == discord.EventInteractionCreate {
			b.calls.Add(1)
		}
		return nil
	})
}

// newAbsentBot returns when the bot has crashed, and its next process is held.
func newAbsentBot(t *testing.T, flags ...string) *absentBot {
	b := &absentBot{}
	b.cluster = clusterWithWorker(t, b.script, flags)
	b.guild = b.Sim.GuildIDs()[0]
	var err error
	b.user, err = b.Sim.Join(b.guild)
	b.Must(err)
	b.menu, err = b.Sim.Say(sim.Say{Guild: b.guild, Content: "menu"})
	b.Must(err)
	time.Sleep(time.Second) // on the virtual clock, like the other sleeps
	b.isHeld.Store(true)
	b.process.Load().Kill()
	time.Sleep(time.Second)
	return b
}

// interact has a user run a command, click the menu, and submit the menu's form.
func (b *absentBot) interact() (ids []sim.ID) {
	const click, form = 3, 5
	data := map[string]any{"custom_id": "x"}
	for _, use := range []sim.Interact{
		{Name: "x"}, {Type: click, Data: data, Message: b.menu.ID}, {Type: form, Data: data, Message: b.menu.ID},
	} {
		use.Channel = b.menu.Channel
		use.User = b.user
		sent, err := b.Sim.Interact(use)
		b.Must(err)
		ids = append(ids, sent.ID)
	}
	time.Sleep(deferral.AnswerWindow + time.Second)
	return ids
}

func (b *absentBot) comeBack() {
	b.isHeld.Store(false)
	time.Sleep(30 * time.Second)
}

func (b *absentBot) wantShown(ids []sim.ID, want ...string) {
	b.T.Helper()
	shown := make([]string, len(ids))
	for _, p := range b.Sim.Ledger().Posted() {
		if i := slices.Index(ids, p.Interaction); i >= 0 {
			shown[i] += p.Content
		}
	}
	if !slices.Equal(shown, want) {
		b.T.Errorf("the user is shown %q, want %q", shown, want)
	}
}

func (b *absentBot) wantListed(want int) {
	b.T.Helper()
	groups, err := b.Client("joe").Errors(b.T.Context(), "")
	b.Must(err)
	listed := 0
	for _, g := range groups {
		if g.Kind == api.ErrorUnanswered {
			listed += g.Count
		}
	}
	if listed != want {
		b.T.Errorf("the errors have %d unanswered interactions, want %d:\n%s", listed, want, b.OK("joe", "errors"))
	}
}

func TestDeferredInteractionThatNeverRunsIsToldAndListed(t *testing.T) {
	t.Parallel()
	for name, skip := range map[string]func(*absentBot){
		"its member has left":    func(b *absentBot) { b.Must(b.Sim.Leave(b.guild, b.user)) },
		"the replay is now off":  func(b *absentBot) { b.OK("joe", "config", "set", "worker_replay=none") },
		"it has waited too long": func(*absentBot) { time.Sleep(14 * time.Minute) },
		"the operator drops it": func(b *absentBot) {
			b.OK("joe", "stop", "--drop-events")
			b.isHeld.Store(false)
			b.OK("joe", "resume")
		},
		"the backlog is full": func(b *absentBot) {
			b.OK("joe", "config", "set", "catch_up_bytes=64KiB")
			for range 100 {
				_, err := b.Sim.Say(sim.Say{Guild: b.guild, Content: strings.Repeat("x", 1900)})
				b.Must(err)
				time.Sleep(20 * time.Millisecond)
			}
		},
	} {
		// By default only the command is deferred, and Discord shows an error for the other two.
		for replay, want := range map[string][]string{
			"current": {deferral.Unanswered, "", ""},
			"all":     {deferral.Unanswered, deferral.Unanswered, deferral.FormUnanswered},
		} {
			if name == "its member has left" && replay == "all" { // a full replay skips nothing
				continue
			}
			simtest.Sub(t, name+" "+replay, func(t *testing.T) {
				b := newAbsentBot(t, "--worker-replay="+replay)
				ids := b.interact()
				skip(b)
				b.comeBack()
				if calls := b.calls.Load(); calls != 0 {
					t.Fatalf("%d interactions have run", calls)
				}
				b.wantShown(ids, want...)
				isDroppedUnread := name == "the operator drops it" || name == "the backlog is full"
				if replay == "current" && isDroppedUnread { // no node has acknowledged the other two, or judged them
					ids = ids[:1]
				}
				b.wantListed(len(ids))
			})
		}
	}
}

// A listener may ignore a click on purpose, so only the command is an error.
func TestInteractionThatHasRunIsNotTakenForSkipped(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newAbsentBot(t, "--worker-replay=all")
		b.OK("joe", "config", "set", "dead_menu_notice=off")
		ids := b.interact()
		b.comeBack()
		b.wantShown(ids, deferral.Unanswered, "", deferral.FormUnanswered)
		b.wantListed(1)
	})
}

func TestInteractionThatGetsAStopsNoticeIsListed(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		const notice = "Back soon."
		b := newAbsentBot(t)
		b.OK("joe", "stop", "--notice", notice)
		ids := b.interact()
		b.isHeld.Store(false)
		b.OK("joe", "resume")
		b.comeBack()
		b.wantShown(ids, notice, notice, "") // the form stays open
		b.wantListed(2)
	})
}

func TestEachExpiredInteractionIsListed(t *testing.T) {
	t.Parallel()
	simtest.Run(t, func(t *testing.T) {
		b := newAbsentBot(t, "--worker-defer=false")
		ids := b.interact()
		b.Must(b.Sim.Leave(b.guild, b.user)) // so these are undone too
		b.user = 0
		ids = append(ids, b.interact()...)
		b.comeBack()
		b.wantShown(ids, make([]string, len(ids))...)
		b.wantListed(len(ids))
	})
}
