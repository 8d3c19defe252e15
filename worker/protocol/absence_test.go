package protocol

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/link"
)

// usual are the default settings, as far as they decide which events run.
var usual = link.Settings{
	Replay: link.ReplayCurrent, Reruns: link.RerunsAuto, Pace: true, Defer: true, LoadTimeoutMS: 30_000,
}

func withReplay(replay string) link.Settings {
	settings := usual
	settings.Replay = replay
	return settings
}

// The interactions have their names as their tokens.
func slashCommand(name string, user int) string {
	return fmt.Sprintf("INTERACTION_CREATE 'type':2,'token':'%s','data':{'name':'x'},"+
		"'member':{'user':{'id':'%d'},'roles':[]}", name, user)
}

const (
	clicks  = "INTERACTION_CREATE 'type':3,'token':'click','data':{'custom_id':'x'},'message':{'id':'9'}"
	submits = "INTERACTION_CREATE 'type':5,'token':'form','data':{'custom_id':'x'},'member':{'user':{'id':'5'}}"
	pays    = "ENTITLEMENT_CREATE 'user_id':'5'"
)

// ran names the events that have begun, in their order: an interaction by its token, and others by their type.
func (r *rig) ran() string {
	var names []string
	for _, e := range r.beganEvents {
		name := jsonscan.String(jsonscan.Get(e.Raw, "token"))
		if name == "" {
			name = e.Type
		}
		names = append(names, name)
	}
	return strings.Join(names, " ")
}

func (r *rig) record(token string) (record deferral.Record) {
	r.m.View(func(_ uint64, s *fsm.State) { record = s.Bot("default").Deferral(fsm.DeferralName(token)) })
	return record
}

// setOutcome commits Discord's response to an interaction's deferral, if it has one.
func (r *rig) setOutcome(token string, outcome deferral.Outcome) {
	if record := r.record(token); record.Type != 0 {
		record.Outcome = outcome
		r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName(token), Now: r.wall(), Record: record})
	}
}

// newAbsence is newOutage with a Discord that accepts each deferral.
func newAbsence(settings link.Settings) *rig {
	r := newOutage(settings)
	r.onDefer = func(token string) bool {
		r.setOutcome(token, deferral.Accepted)
		return true
	}
	return r
}

func (r *rig) missed() (count int) {
	r.m.View(func(_ uint64, s *fsm.State) { count = int(s.Bot(rigWorker.Bot).Superseded) })
	return count
}

// pause lets time go by in which the node has no contact with its cluster.
func (r *rig) pause(d time.Duration) {
	r.isCutOff = true
	r.run(d)
	r.isCutOff = false
}

var logins = map[string]func(*rig) *program{
	"an add-on": func(r *rig) *program { return r.login(link.Message{}, 0) },
	"no add-on": (*rig).loginWithoutAddon,
}

func TestWhichEventsOfAnAbsenceRun(t *testing.T) {
	events := []string{memberChats, clicks, slashCommand("command", 5), submits, reacts, pays, memberChanges}
	const all = "MESSAGE_CREATE click command form MESSAGE_REACTION_ADD ENTITLEMENT_CREATE GUILD_MEMBER_UPDATE"
	for _, tt := range []struct {
		replay   string
		waited   time.Duration
		want     string
		deferred []string
	}{
		{link.ReplayCurrent, 0, "click command form ENTITLEMENT_CREATE", nil},
		{link.ReplayCurrent, 4 * time.Second, "command ENTITLEMENT_CREATE", []string{"command"}},
		{link.ReplayNone, 0, "", nil},
		{link.ReplayNone, 4 * time.Second, "", nil},
		{link.ReplayAll, 4 * time.Second, all, []string{"click", "command", "form"}},
	} {
		for name, login := range logins {
			r := newAbsence(withReplay(tt.replay))
			r.commitAll(events...)
			r.run(tt.waited)
			deferred := slices.DeleteFunc([]string{"click", "command", "form"}, func(token string) bool {
				return r.record(token).Type == 0
			})
			p := login(r)
			p.pass(time.Second)
			if r.ran() != tt.want || !slices.Equal(deferred, tt.deferred) {
				t.Errorf("%s, %s, after %v: %q ran, and %q were deferred", tt.replay, name, tt.waited, r.ran(), deferred)
			}
			if len(r.began)+r.missed()+r.skipped != len(events) || len(r.worker().Open) > 0 {
				t.Errorf("%s, %s, after %v: %d events are counted as missed, %d as expired, and %v are open",
					tt.replay, name, tt.waited, r.missed(), r.skipped, r.worker().Open)
			}
		}
	}
}

func TestBotsOwnMessagesAreNotCountedAsMissed(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll("MESSAGE_CREATE 'author':{'id':'7'}", "MESSAGE_CREATE 'author':{'id':'5'}")
	r.login(link.Message{}, 0).pass(time.Second)
	if r.ran() != "" || r.missed() != 1 {
		t.Errorf("%q ran, and %d events are counted", r.ran(), r.missed())
	}
}

func TestThinkingIsPrivateWhateverTheCommandHasAnswered(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll(slashCommand("command", 5))
	r.run(0)
	const answeredPublicly = 1 // as rules 12 have stored it
	hash := r.interactionsOf("default").all[0].Command
	r.apply(&fsm.AddHistory{Bot: "default", Command: hash, History: answeredPublicly})
	r.run(answerWindow)
	if record := r.record("command"); record.Type != deferral.Deferred || !record.Private {
		t.Errorf("the record is %+v", record)
	}
}

// A node of an earlier version has deferred the click, or the process that ran it has never begun it.
func TestClickWithAnInvisibleDeferralIsMissed(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll(clicks)
	record := deferral.Record{Type: deferral.DeferredUpdate, Outcome: deferral.Accepted}
	r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("click"), Now: r.wall(), Record: record})
	r.run(4 * time.Second)
	r.login(link.Message{}, 0).pass(time.Second)
	if r.ran() != "" || r.missed() != 1 {
		t.Errorf("%q ran, and %d events were missed", r.ran(), r.missed())
	}
}

// The last process has answered just as a node had decided on a deferral. So none is sent, and none gets an outcome.
func TestAnsweredCommandWaitsForNoOutcome(t *testing.T) {
	r := newOutage(usual)
	r.commitAll(slashCommand("command", 5))
	record := deferral.Record{Type: deferral.Deferred, Answered: true}
	r.apply(&fsm.PutDeferral{Bot: "default", Name: fsm.DeferralName("command"), Now: r.wall(), Record: record})
	r.run(4 * time.Second)
	r.login(link.Message{}, 0).pass(time.Second)
	if r.ran() != "command" {
		t.Errorf("%q ran", r.ran())
	}
}

// Discord's API fails for ten seconds, so nobody knows whether it has accepted the deferral.
func TestCommandWaitsForTheOutcomeOfItsDeferral(t *testing.T) {
	for outcome, want := range map[deferral.Outcome]string{
		deferral.Accepted: "MESSAGE_CREATE command",
		deferral.Expired:  "MESSAGE_CREATE",
	} {
		for name, login := range logins {
			r := newOutage(usual)
			r.onDefer = func(string) bool { return false }
			r.commitAll(slashCommand("command", 5))
			r.run(4 * time.Second)
			p := login(r)
			p.tick = 100 * ms
			r.say()
			p.pass(6 * time.Second)
			r.setOutcome("command", outcome)
			p.pass(time.Second)
			if r.ran() != want {
				t.Errorf("%s, outcome %d: %q ran, want %q", name, outcome, r.ran(), want)
			}
		}
	}
}

func TestCommandWhoseDeferralHasNoOutcomeDoesNotRun(t *testing.T) {
	for name, login := range logins {
		r := newOutage(usual)
		r.onDefer = func(string) bool { return false }
		r.commitAll(slashCommand("command", 5))
		r.run(4 * time.Second)
		p := login(r)
		p.tick = 100 * ms
		r.say()
		p.pass(time.Minute)
		if r.ran() != "MESSAGE_CREATE" {
			t.Errorf("%s: %q ran", name, r.ran())
		}
	}
}

// rememberMessage makes the command of the first interaction one that has answered with a message before.
func (r *rig) rememberMessage() {
	hash := r.interactionsOf("default").all[0].Command
	r.apply(&fsm.AddHistory{Bot: "default", Command: hash, History: deferral.SentMessage})
}

// Its form couldn't follow a deferral.
func TestCommandThatHasNeverAnsweredWaitsForNothing(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll(slashCommand("old", 5))
	r.run(4 * time.Second)
	p := r.login(link.Message{Busy: true}, time.Second)
	r.commitAll(slashCommand("unknown", 5))
	p.pass(100 * ms)
	if r.ran() != "unknown" {
		t.Fatalf("while the program loads, %q ran", r.ran())
	}
	r.beginAnswer("unknown")
	p.pass(time.Second)
	r.commitAll(slashCommand("known", 6))
	p.pass(time.Second)
	if r.ran() != "unknown" {
		t.Errorf("after the command's first answer, %q ran", r.ran())
	}
}

func TestNewCommandThatIsDeferredAlreadyWaitsForTheLoading(t *testing.T) {
	r := newAbsence(usual)
	c := r.started[len(r.started)-1]
	c.AddLink(nil, link.Message{Process: "main"})
	p := r.connect(c, 0)
	r.commitAll(slashCommand("unknown", 5))
	r.run(answerWindow) // the library is reading its guilds
	p.sendReady(link.Message{Busy: true})
	p.pass(time.Second)
	early := r.ran()
	p.sendReady(link.Message{})
	p.pass(time.Second)
	if early != "" || r.ran() != "unknown" {
		t.Errorf("%q ran during the loading, and %q in all", early, r.ran())
	}
}

func TestOnlySlashCommandsWaitForTheLoading(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll(slashCommand("old", 5))
	r.run(4 * time.Second)
	r.rememberMessage()
	p := r.login(link.Message{Busy: true}, time.Second)
	p.tick = 50 * ms
	r.commitAll(slashCommand("new", 6), memberChats, clicks)
	p.pass(10 * time.Second)
	if _, hasLoaded := r.worker().Loaded(); r.ran() != "MESSAGE_CREATE click" || hasLoaded {
		t.Fatalf("while the program loads, %q ran. It counts as loaded: %t", r.ran(), hasLoaded)
	}
	p.sendReady(link.Message{})
	p.pass(5 * time.Second)
	if _, hasLoaded := r.worker().Loaded(); r.ran() != "MESSAGE_CREATE click old new" || !hasLoaded {
		t.Fatalf("then %q ran. It counts as loaded: %t", r.ran(), hasLoaded)
	}
	if apart := r.began[3] - r.began[2]; apart < time.Second {
		t.Errorf("the commands have begun %v apart, and each works for a second", apart)
	}
}

func TestWithoutAnAddonOnlyOldCommandsWaitForTheWarmup(t *testing.T) {
	r := newAbsence(usual)
	r.Warmup = 2 * time.Second
	r.commitAll(slashCommand("old", 5))
	p := r.loginWithoutAddon()
	r.commitAll(slashCommand("new", 6), memberChats)
	p.pass(time.Second)
	early := r.ran()
	p.pass(2 * time.Second)
	if early != "new MESSAGE_CREATE" || r.ran() != "new MESSAGE_CREATE old" {
		t.Errorf("%q ran during the warmup, and %q in all", early, r.ran())
	}
}

func TestCrashDuringTheLoadingIsAFailedStart(t *testing.T) {
	r := newAbsence(usual)
	p := r.login(link.Message{Busy: true}, 0)
	p.tick = time.Second
	p.pass(2 * healthyAfter)
	r.exit(p.copy)
	r.run(time.Second)
	if !r.stopping.Failed {
		t.Errorf("the end is reported as %+v", r.stopping)
	}
}

func TestNewCommandWaitsOnlyBehindThoseOfItsUser(t *testing.T) {
	r := newAbsence(usual)
	for _, name := range []string{"first", "second"} {
		r.commitAll(slashCommand(name, 5))
		r.run(4 * time.Second)
	}
	r.rememberMessage()
	p := r.login(link.Message{}, time.Second)
	r.commitAll(slashCommand("third", 5), slashCommand("other", 6), memberChats)
	p.pass(5 * time.Second)
	if want := "first other MESSAGE_CREATE second third"; r.ran() != want {
		t.Errorf("%q ran, want %q", r.ran(), want)
	}
}

// Ten users each send a command every 10 s, which works for 0.8 s. So one is nearly always at work.
func TestUsersWhoGoOnArePromptAgain(t *testing.T) {
	const absence = 12
	r := newAbsence(usual)
	for second := range absence {
		r.commitAll(slashCommand(fmt.Sprint("c", second), second%10+1))
		r.run(time.Second)
	}
	p := r.login(link.Message{}, 800*ms)
	p.tick = 20 * ms
	for second := absence; second < 4*absence; second++ {
		r.commitAll(slashCommand(fmt.Sprint("c", second), second%10+1))
		p.pass(time.Second)
		if second >= 2*absence && len(r.began) != second+1 {
			t.Fatalf("%d s after the login, %d commands wait", second-absence, second+1-len(r.began))
		}
	}
}

func TestMoreCommandsThanTheQueueHoldsDelayNoNewEvent(t *testing.T) {
	r := newAbsence(usual)
	for i := range maxOpen + 100 {
		r.commitAll(slashCommand(fmt.Sprint("c", i), 5))
		if i%100 == 0 {
			r.run(time.Second)
		}
	}
	r.run(answerWindow)
	p := r.login(link.Message{}, 50*ms)
	p.tick = 10 * ms
	r.say()
	p.pass(time.Second)
	if !strings.Contains(r.ran(), discord.EventMessageCreate) {
		t.Errorf("after a second, only %d commands have begun", len(r.began))
	}
}

// No listener runs for a guild that is joined during an absence, so the program's ready listener has to find it.
func TestCopyBeginsWithThePresentUnlessOldEventsMayRun(t *testing.T) {
	for _, tt := range []struct {
		replay, reruns string
		wantsPresent   bool
	}{
		{link.ReplayCurrent, link.RerunsAuto, true},
		{link.ReplayNone, link.RerunsAuto, true},
		{link.ReplayAll, link.RerunsAuto, false},
		{link.ReplayCurrent, link.RerunsCrash, false},
	} {
		settings := withReplay(tt.replay)
		settings.Reruns = tt.reruns
		r := newAbsence(settings)
		first := r.login(link.Message{}, time.Hour)
		r.say()
		first.pass(time.Second)
		r.exit(first.copy)
		r.run(time.Second)
		r.commitAll(memberChanges)
		p := r.login(link.Message{}, 0)
		p.pass(time.Second)
		last := r.worker().Read
		hasPresent := p.copy.cursor.guildsAt == last
		if hasPresent != tt.wantsPresent || (len(p.received) == 0) != tt.wantsPresent {
			t.Errorf("%+v: the guilds are those of %d of %d, and %d events follow them",
				tt, p.copy.cursor.guildsAt, last, len(p.received))
		}
	}
}

func TestWaitingCommandSeesThePresent(t *testing.T) {
	for change, wantRoles := range map[string]string{
		memberChanges:             `"roles":["2"]`,
		memberLeaves:              "",
		"CHANNEL_DELETE 'id':'1'": "",
		"GUILD_DELETE 'id':'1'":   "",
	} {
		r := newAbsence(usual)
		r.commitAll(slashCommand("command", 5))
		r.commitAll(slices.Repeat([]string{memberChats}, 2*PageSize)...)
		r.commitAll(change)
		r.run(4 * time.Second)
		p := r.login(link.Message{}, 0)
		p.pass(time.Second)
		if wantRoles == "" && r.ran() != "" {
			t.Errorf("after %s, %q ran", change, r.ran())
		}
		if wantRoles != "" && (r.ran() != "command" || !bytes.Contains(p.received[0].Raw, []byte(wantRoles))) {
			t.Errorf("after %s, %q ran, and the program has got %v", change, r.ran(), p.received)
		}
	}
}

func TestInteractionFromJustBeforeTheLoginSeesThePresent(t *testing.T) {
	r := newAbsence(usual)
	r.commitAll(strings.Replace(submits, "}}", "},'roles':[]}", 1), memberChanges)
	p := r.login(link.Message{}, 0)
	p.pass(100 * ms)
	if r.ran() != "form" || !bytes.Contains(p.received[0].Raw, []byte(`"roles":["2"]`)) {
		t.Errorf("%q ran, and the program has got %v", r.ran(), p.received)
	}
}

func TestLateCommandListsMessagesAsTheyWere(t *testing.T) {
	const channel, newChannel = 1, 1 << 62
	r := newAbsence(usual)
	r.commitAll(slashCommand("late", 5))
	r.run(4 * time.Second)
	p := r.login(link.Message{}, time.Minute)
	p.pass(time.Second)
	late := p.copy.events.all[0]
	if named, unnamed := p.copy.ListsBefore(late, channel), p.copy.ListsBefore(nil, channel); named == 0 ||
		named != late.interaction.ID || unnamed != named {
		t.Errorf("it lists before %d, and before %d if it names no event", named, unnamed)
	}
	if before := p.copy.ListsBefore(late, newChannel); before != 0 {
		t.Errorf("a channel that it has made itself is listed before %d", before)
	}
	r.commitAll(slashCommand("beside", 7))
	p.pass(10 * ms)
	if beside := p.copy.events.all[1]; p.copy.ListsBefore(beside, channel) != beside.interaction.ID {
		t.Error("a command that begins beside a late one lists newer messages")
	}
	p.pass(longestWork)
	r.commitAll(slashCommand("new", 6))
	p.pass(10 * ms)
	if before := p.copy.ListsBefore(p.copy.events.all[2], channel) + p.copy.ListsBefore(nil, channel); before != 0 {
		t.Errorf("a new command lists before %d", before)
	}
}

func TestDrainingCopyRunsACommandThatMayOpenAForm(t *testing.T) {
	r := newAbsence(usual)
	p := r.login(link.Message{}, 500*ms)
	r.say()
	p.pass(10 * ms)
	r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1, Wait: fsm.NoWait})
	p.pass(10 * ms)
	r.commitAll(slashCommand("unknown", 6))
	p.pass(100 * ms)
	if want := "MESSAGE_CREATE unknown"; !p.copy.status.isDraining() || r.ran() != want {
		t.Fatalf("%q ran, want %q", r.ran(), want)
	}
}

func TestDrainingCopyLeavesOnlySlashCommands(t *testing.T) {
	r := newAbsence(usual)
	p := r.login(link.Message{}, 500*ms)
	r.commitAll(slashCommand("first", 6))
	p.pass(10 * ms)
	r.rememberMessage()
	r.apply(&fsm.RestartConsumer{ConsumerRef: rigWorker, Version: 1, Wait: fsm.NoWait})
	p.pass(10 * ms)
	r.commitAll(slashCommand("command", 5), reacts, clicks)
	p.pass(100 * ms)
	if want := "first MESSAGE_REACTION_ADD click"; !p.copy.status.isDraining() || r.ran() != want {
		t.Fatalf("%q ran, want %q", r.ran(), want)
	}
	for len(r.stops) == 0 {
		p.pass(100 * ms)
	}
	r.exit(p.copy)
	r.run(time.Second)
	r.login(link.Message{}, 0).pass(time.Second)
	if !strings.HasSuffix(r.ran(), "click command") {
		t.Errorf("after the restart, %q ran", r.ran())
	}
}

func TestBotThatWasNotAwayGetsEveryEvent(t *testing.T) {
	r := newAbsence(usual)
	p := r.login(link.Message{}, 0)
	r.run(time.Second)
	r.commitAll(slices.Repeat([]string{memberChats}, 2*PageSize)...)
	r.run(8 * time.Second) // the program reads nothing
	r.pause(2 * time.Second)
	p.pass(time.Second)
	for range 3 { // Discord replays them after a resume
		r.commit(discord.EventMessageCreate, r.now-7*time.Second)
	}
	r.commitAll(memberLeaves)
	p.pass(time.Second)
	if len(r.began) != 2*PageSize+4 {
		t.Errorf("%d events ran, and %d were missed", len(r.began), r.missed())
	}
}

// The node applies a click and a message during a short pause, which outlasts the click's three seconds.
func TestPausedProgramIsSentNoEventToRun(t *testing.T) {
	r := newAbsence(usual)
	p := r.login(link.Message{}, 0)
	r.say()
	p.pass(time.Second)
	r.isCutOff = true
	r.run(100 * ms)
	r.commitAll(clicks)
	r.say()
	r.pause(4 * time.Second)
	p.pass(time.Second)
	if r.ran() != "MESSAGE_CREATE MESSAGE_CREATE" {
		t.Errorf("%q ran", r.ran())
	}
}

// Discord replays a message and a click from ten seconds ago, and then a member writes anew.
func TestWhatDiscordReplaysOfAnAbsenceIsMissed(t *testing.T) {
	for name, absence := range map[string]func(*rig) *program{
		"a start": func(r *rig) *program { return r.login(link.Message{}, 0) },
		"a long pause": func(r *rig) *program {
			p := r.login(link.Message{}, 0)
			p.pass(time.Second)
			r.pause(20 * time.Second)
			return p
		},
	} {
		r := newAbsence(usual)
		r.SetDistance("default", deferral.Distance{Measured: true})
		p := absence(r)
		p.pass(300 * ms)
		r.commit(discord.EventMessageCreate, r.now-10*time.Second)
		r.commitWith(discord.EventInteractionCreate, r.now-10*time.Second, `"type":3,"token":"click",`)
		r.say()
		p.pass(4 * time.Second)
		if len(r.began) != 1 || r.missed() != 1 || r.skipped != 1 {
			t.Errorf("%s: %q ran, %d were missed, and %d have expired", name, r.ran(), r.missed(), r.skipped)
		}
	}
}

// A node has read a message in time while the cluster had no majority, and commits it only after the login.
func TestMessageOfAnAbsenceIsMissedThoughItsCommitIsLate(t *testing.T) {
	r := newAbsence(usual)
	r.SetDistance("default", deferral.Distance{Measured: true})
	readAt := r.wall()
	raw := fmt.Appendf(nil, `{"id":"%d","channel_id":"1"}`, (readAt-discord.Snowflake(0).Time().UnixMilli())<<22)
	r.run(3 * time.Second)
	p := r.login(link.Message{}, 0)
	p.pass(300 * ms)
	r.apply(&fsm.Events{
		Bot: "default", Shard: fsm.ShardKey{Layout: 1}, Epoch: 1, SID: "s", Prev: r.seq, At: readAt,
		Evs: []fsm.Event{{S: r.seq + 1, Type: discord.EventMessageCreate, Guild: rigGuild, Raw: raw}},
	})
	r.seq++
	r.say()
	p.pass(time.Second)
	if len(r.began) != 1 || r.missed() != 1 {
		t.Errorf("%q ran, and %d were missed", r.ran(), r.missed())
	}
}

// The active copy's node falls silent, and a member writes every second.
func TestStandbyTakesOverOnlyWhatIsNew(t *testing.T) {
	settings := usual
	settings.Standby = true
	r := newRigWith(settings)
	r.connectShard()
	r.exit(r.started[0])
	r.run(0)
	other := fsm.NodeRef{ID: "b", Inc: 1}
	r.apply(&fsm.Up{Node: other, Weight: 1})
	r.apply(&fsm.Offer{ConsumerRef: rigWorker, Running: true, Copy: fsm.Copy{
		ID: 1_000_000, Node: other, Supervisor: 2, WantsStandby: true,
	}})
	r.run(time.Second)
	p := r.login(link.Message{Standby: true}, 0)
	p.tick = 100 * ms
	for range 4 {
		r.say()
		p.pass(900 * ms)
	}
	if !p.copy.isWaitingStandby() || len(r.began) > 0 {
		t.Fatalf("the copies are %+v, and %q ran", r.worker().Copies, r.ran())
	}
	r.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: 1_000_000, State: fsm.CopyGone, Why: "lost"})
	p.pass(time.Second)
	if len(r.began) != 1 || r.missed() != 3 {
		t.Errorf("%q ran, and %d were missed", r.ran(), r.missed())
	}
}

// The process is removed without a last report, as with its node. It has begun a message that no report names.
func TestInterruptedEventRunsAgainOnlyWithReruns(t *testing.T) {
	for name, tt := range map[string]struct {
		reruns     string
		asksForKey bool
		runs       int
	}{
		"by default":   {link.RerunsAuto, false, 1},
		"with a key":   {link.RerunsAuto, true, 2},
		"by a setting": {link.RerunsCrash, false, 2},
	} {
		settings := usual
		settings.Reruns = tt.reruns
		r := newAbsence(settings)
		p := r.login(link.Message{}, 0)
		r.commitAll(reacts)
		p.pass(10 * ms)
		if tt.asksForKey {
			p.copy.Handle(nil, link.Message{Op: link.OpKeyed})
		}
		p.pass(time.Second)
		r.say()
		r.run(0)
		r.apply(&fsm.UpdateCopy{ConsumerRef: rigWorker, ID: p.copy.ID, State: fsm.CopyGone})
		r.run(0)
		r.exit(p.copy)
		r.run(time.Second)
		r.say() // this one is from the absence
		r.run(time.Second)
		r.login(link.Message{}, 0).pass(time.Second)
		if runs := strings.Count(r.ran(), discord.EventMessageCreate); runs != tt.runs {
			t.Errorf("%s: %q ran", name, r.ran())
		}
	}
}

// A deferral would close the form, and its user would lose the text.
func TestFormIsDeferredOnlyOnceItHasBegun(t *testing.T) {
	for _, hangs := range []bool{true, false} {
		r := newAbsence(usual)
		r.addonConfirms = true
		p := r.login(link.Message{}, time.Minute)
		p.pass(time.Second)
		p.copy.Handle(nil, link.Message{Op: link.OpNoting})
		p.copy.WroteAnswer(&Interaction{Interaction: deferral.Interaction{User: 5}}, deferral.Modal, "x")
		r.commitAll(submits)
		p.pass(100 * ms)
		if !hangs {
			p.copy.Handle(nil, link.Message{Op: link.OpBegan, Event: p.ends[0].pos})
		}
		p.pass(answerWindow)
		if isDeferred := r.record("form").Type != 0; isDeferred == hangs || p.confirms != 1 {
			t.Errorf("hangs: %t; deferred: %t, %d beginnings were asked for", hangs, isDeferred, p.confirms)
		}
	}
}

func TestOnlyTheCopyThatHasOpenedAFormDefersIt(t *testing.T) {
	for name, login := range logins {
		for _, hasOpenedIt := range []bool{true, false} {
			r := newAbsence(usual)
			p := login(r)
			p.work = time.Minute
			p.tick = 100 * ms
			if hasOpenedIt {
				p.copy.WroteAnswer(&Interaction{Interaction: deferral.Interaction{User: 5}}, deferral.Modal, "x")
			}
			r.commitAll(submits)
			p.pass(answerWindow)
			if isDeferred := r.record("form").Type != 0; r.ran() != "form" || isDeferred != hasOpenedIt {
				t.Errorf("%s, opened: %t: %q ran, deferred: %t", name, hasOpenedIt, r.ran(), isDeferred)
			}
		}
	}
}
