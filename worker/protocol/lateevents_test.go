package protocol

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/lookahead"
)

// commitAll commits events of the form "TYPE FIELDS", which have single quotes for double ones.
func (r *rig) commitAll(texts ...string) {
	for _, text := range texts {
		name, fields, _ := strings.Cut(strings.ReplaceAll(text, "'", `"`), " ")
		r.commitWith(name, r.now, fields+",")
	}
}

const (
	memberChats   = "MESSAGE_CREATE 'author':{'id':'5'},'member':{'roles':[]}"
	memberChanges = "GUILD_MEMBER_UPDATE 'user':{'id':'5'},'roles':['2']"
	memberLeaves  = "GUILD_MEMBER_REMOVE 'user':{'id':'5'}"
	memberJoins   = "GUILD_MEMBER_ADD 'user':{'id':'5'}"
	reacts        = "MESSAGE_REACTION_ADD 'message_id':'9','user_id':'5'"
	unreacts      = "MESSAGE_REACTION_REMOVE 'message_id':'9','user_id':'5'"
	roleIsMade    = "GUILD_ROLE_CREATE 'role':{'id':'2'}"
	entersVoice   = "VOICE_STATE_UPDATE 'guild_id':'1','user_id':'5','channel_id':'3'"
	movesInVoice  = "VOICE_STATE_UPDATE 'guild_id':'1','user_id':'5','channel_id':'4'"
	leavesVoice   = "VOICE_STATE_UPDATE 'guild_id':'1','user_id':'5','channel_id':null"
)

func (r *rig) superseded() (count int) {
	r.m.View(func(_ uint64, s *fsm.State) { count = int(s.Bot(rigWorker.Bot).Superseded) })
	return count
}

func TestWhichEventsOfAnOutageRun(t *testing.T) {
	chat := []string{memberChats, memberChats, memberChats}
	for name, tt := range map[string]struct {
		replay string
		events []string
		waited time.Duration
		run    int
	}{
		"recent chat":     {link.ReplayCurrent, chat, 4 * time.Second, 3},
		"old chat":        {link.ReplayCurrent, chat, 6 * time.Second, 1},
		"much chat":       {link.ReplayCurrent, slices.Repeat(chat, lookaheadPage), 6 * time.Second, 1},
		"undone":          {link.ReplayCurrent, []string{memberChats, memberLeaves}, time.Second, 1},
		"undone, in time": {link.ReplayCurrent, []string{memberChats, memberLeaves}, 0, 2},
		"a short visit":   {link.ReplayCurrent, []string{memberJoins, memberChanges, memberLeaves}, time.Second, 0},
		"a return":        {link.ReplayCurrent, []string{memberLeaves, memberJoins}, time.Minute, 1},
		"gone after all":  {link.ReplayCurrent, []string{memberLeaves, memberJoins, memberLeaves}, time.Minute, 1},
		"on and off":      {link.ReplayCurrent, []string{reacts, unreacts}, time.Second, 0},
		"off and on":      {link.ReplayCurrent, []string{unreacts, reacts}, time.Minute, 0},
		"on, off and on":  {link.ReplayCurrent, []string{reacts, unreacts, reacts}, time.Minute, 1},
		"all":             {link.ReplayAll, chat, time.Minute, 3},
		"an older run":    {"", chat, time.Minute, 3},
		"none":            {link.ReplayNone, chat, 2 * time.Second, 0},
	} {
		for _, paced := range []bool{true, false} {
			r := newOutage(link.Settings{Replay: tt.replay, Pace: paced})
			r.commitAll(tt.events...)
			r.run(tt.waited)
			p := r.login(link.Message{}, 0)
			p.pass(100 * time.Millisecond)
			r.say() // a new event always runs
			p.pass(100 * time.Millisecond)
			left := len(tt.events) - tt.run
			if len(r.began) != tt.run+1 || p.muted != left || r.superseded() != left {
				t.Errorf("%s: %d events ran, %d were muted, %d counted", name, len(r.began), p.muted, r.superseded())
			}
		}
	}
}

// The events wait behind two commands, which take 8 s.
func TestWhichEventsFromAfterTheLoginRun(t *testing.T) {
	const (
		writes     = "MESSAGE_CREATE 'id':'9','author':{'id':'5'}"
		botWrites  = "MESSAGE_CREATE 'id':'9','author':{'id':'7'}"
		edits      = "MESSAGE_UPDATE 'id':'9'"
		deletes    = "MESSAGE_DELETE 'id':'9'"
		removesAll = "MESSAGE_REACTION_REMOVE_ALL 'message_id':'9'"
	)
	for name, tt := range map[string]struct {
		earlier, events []string // the process before has run the earlier ones
		want            string
	}{
		"chat":                  {nil, []string{memberChats, memberChats}, "run run"},
		"changes":               {nil, []string{memberChanges, memberChanges}, "run run"},
		"on and off":            {nil, []string{reacts, unreacts}, "mute mute"},
		"off and on":            {nil, []string{unreacts, reacts}, "run run"},
		"on, off and on":        {nil, []string{reacts, unreacts, reacts}, "mute mute run"},
		"off, on and off":       {nil, []string{unreacts, reacts, unreacts}, "run mute mute"},
		"all off, and on":       {nil, []string{reacts, removesAll, reacts}, "mute run run"},
		"off, and gone":         {nil, []string{unreacts, memberLeaves}, "run run"},
		"a short visit":         {nil, []string{memberJoins, memberChanges, memberLeaves}, "mute mute mute"},
		"a return":              {nil, []string{memberLeaves, memberJoins}, "run run"},
		"chat, and a return":    {nil, []string{memberChats, memberLeaves, memberJoins}, "run run run"},
		"on, and a return":      {nil, []string{reacts, memberLeaves, memberJoins, unreacts}, "mute run run mute"},
		"a deleted message":     {nil, []string{writes, edits, deletes}, "mute mute mute"},
		"the bot's own message": {nil, []string{botWrites, deletes}, "mute run"},
		"a deleted role":        {nil, []string{roleIsMade, "GUILD_ROLE_DELETE 'role_id':'2'"}, "run run"},
		"a short call":          {nil, []string{entersVoice, movesInVoice, leavesVoice}, "mute mute mute"},
		"a second call":         {nil, []string{entersVoice, leavesVoice, entersVoice}, "mute mute run"},
		"a join and a move":     {nil, []string{entersVoice, movesInVoice}, "run run"},
		"the end of a long call": {
			[]string{entersVoice}, []string{movesInVoice, leavesVoice, memberLeaves}, "run run run",
		},
	} {
		for _, replay := range []string{link.ReplayCurrent, link.ReplayNone} {
			r := newRigWith(link.Settings{Replay: replay, Pace: true, LoadTimeoutMS: 30_000})
			r.connectShard()
			first := r.login(link.Message{}, 0)
			r.commitAll(slices.Concat([]string{"GUILD_CREATE 'id':'1'"}, tt.earlier)...)
			first.tick = time.Second
			first.pass(healthyAfter)
			r.exit(first.copy)
			r.run(time.Second)

			p := r.login(link.Message{Busy: true}, 4*time.Second)
			p.tick = 200 * ms
			for range 2 {
				r.commitAll("MESSAGE_CREATE 'content':'!slow'")
				p.pass(4 * time.Second)
			}
			p.modes = nil
			r.commitAll(tt.events...)
			p.sendReady(link.Message{})
			p.pass(10 * time.Second)
			if got := strings.Join(p.modes, " "); got != "run run "+tt.want {
				t.Errorf("%s, %s: %q, want %q after the commands", name, replay, got, tt.want)
			}
		}
	}
}

// A reaction is added during the outage, and removed when the bot is back.
func TestPairAroundTheLoginIsMutedWhole(t *testing.T) {
	for _, paced := range []bool{true, false} {
		r := newOutage(link.Settings{Replay: link.ReplayCurrent, Pace: paced, LoadTimeoutMS: 30_000})
		r.commitAll(reacts)
		r.run(2 * time.Second)
		p := r.login(link.Message{Busy: true}, 0)
		r.commitAll(unreacts)
		p.sendReady(link.Message{})
		p.pass(time.Second)
		if !slices.Equal(p.modes, []string{modeMute, modeMute}) {
			t.Errorf("the modes are %q", p.modes)
		}
	}
}

// A member leaves voice and comes back during the outage, and leaves again when the bot is back.
func TestListenersLearnThatAnEarlierStayHasEnded(t *testing.T) {
	r := newRigWith(link.Settings{Replay: link.ReplayCurrent, Pace: true, LoadTimeoutMS: 30_000})
	r.connectShard()
	first := r.login(link.Message{}, 0)
	r.commitAll("GUILD_CREATE 'id':'1'", entersVoice)
	first.tick = time.Second
	first.pass(healthyAfter)
	r.exit(first.copy)
	r.commitAll(leavesVoice, entersVoice)
	r.run(10 * time.Second)
	p := r.login(link.Message{Busy: true}, 0)
	p.modes = nil
	r.commitAll(leavesVoice)
	p.sendReady(link.Message{})
	p.pass(time.Second)
	if !slices.Equal(p.modes, []string{modeMute, modeMute, modeRun}) {
		t.Errorf("the modes are %q", p.modes)
	}
}

func TestBotThatWasNotAwayGetsEveryEvent(t *testing.T) {
	r := newOutage(link.Settings{Replay: link.ReplayCurrent, Pace: true})
	p := r.login(link.Message{}, 0)
	r.run(time.Second)
	r.commitAll(slices.Repeat([]string{memberChats}, 2*PageSize)...)
	r.run(8 * time.Second) // the program reads nothing
	r.pause(2 * time.Second)
	p.pass(time.Second)
	for range 3 { // Discord replays them after a resume
		r.commitWith(discord.EventMessageCreate, r.now-7*time.Second, `"author":{"id":"5"},`)
	}
	r.commitAll(memberLeaves)
	p.pass(time.Second)
	if len(r.began) != 2*PageSize+4 {
		t.Errorf("%d events ran, and %d were superseded", len(r.began), r.superseded())
	}
}

// The events of one batch all have the time of its first one.
func TestChatIsAsOldAsItsIDSays(t *testing.T) {
	r := newOutage(link.Settings{Replay: link.ReplayCurrent})
	for range 3 {
		r.commitWith(discord.EventMessageCreate, r.now+4*time.Second, `"author":{"id":"5"},`)
	}
	r.run(7 * time.Second)
	r.login(link.Message{}, 0).pass(time.Second)
	if len(r.began) != 3 {
		t.Errorf("%d events ran", len(r.began))
	}
}

// pause lets time go by in which the node has no contact with its cluster.
func (r *rig) pause(d time.Duration) {
	r.isCutOff = true
	r.run(d)
	r.isCutOff = false
}

// A plain supervisor's bot would resume its session, and get the same burst.
func TestChatOfALongPauseRuns(t *testing.T) {
	r := newOutage(link.Settings{Replay: link.ReplayCurrent, Pace: true})
	p := r.login(link.Message{}, 0)
	p.pass(time.Second)
	r.pause(20 * time.Second)
	for range 3 {
		r.commitWith(discord.EventMessageCreate, r.now-10*time.Second, `"author":{"id":"5"},`)
	}
	p.pass(2 * time.Second)
	if len(r.began) != 3 {
		t.Errorf("%d events ran", len(r.began))
	}
}

func TestChatThatDiscordReplaysAfterTheStartIsSuperseded(t *testing.T) {
	r := newOutage(link.Settings{Replay: link.ReplayCurrent, Pace: true})
	p := r.login(link.Message{}, 0)
	for range 3 {
		p.pass(50 * time.Millisecond)
		r.commitWith(discord.EventMessageCreate, r.now-20*time.Second, `"author":{"id":"5"},`)
	}
	p.pass(time.Second)
	if len(r.began) != 1 {
		t.Errorf("%d events ran", len(r.began))
	}
}

// write has Discord accept a request of the program.
func (p *program) write(path string) {
	w, _ := lookahead.ParseWrite(http.MethodPatch, path)
	p.copy.AwaitChange(w, nil)
	p.run(0)
}

// describeQueue empties the connection's queue, and returns what the add-on is to do with which event. The first event
// of the test has the number 1.
func (p *program) describeQueue(before uint64) string {
	var words []string
	items, _ := p.copy.connections.streams[0].Take()
	for _, it := range items {
		var read struct {
			Mode string
			Run  []uint64
		}
		if it.Tag != nil && json.Unmarshal(it.Tag, &read) == nil {
			words = append(words, fmt.Sprint(read.Mode, it.Pos-before))
		} else if it.Entry != nil && json.Unmarshal(it.Raw, &read) == nil && read.Run != nil {
			words = append(words, fmt.Sprint("call", read.Run[0]-before))
		}
	}
	return strings.Join(words, " ")
}

func TestWhichChangesOvertakeABacklog(t *testing.T) {
	const ofMember, ofRoles = "/guilds/1/members/5", "/guilds/1/roles"
	const roleIsDeleted = "GUILD_ROLE_DELETE 'role_id':'2'"
	for _, tt := range []struct {
		path         string
		events       []string
		ahead, later string
	}{
		{ofMember, []string{memberChats, roleIsMade, memberChanges}, "hold2 hold3", "run1 call2 call3"},
		{ofRoles, []string{memberChanges, roleIsMade, roleIsDeleted}, "hold2", "run1 call2 run3"},
		{ofRoles + "/2", []string{roleIsMade, roleIsDeleted}, "hold1 hold2", "call1 call2"},
		{ofMember, []string{memberChanges, memberLeaves}, "hold1 hold2", "call1 call2"},
		{ofMember, []string{memberChats, memberLeaves, memberChanges}, "", "run1 run2 run3"},
		{ofRoles, []string{"GUILD_UPDATE 'roles':[]", roleIsMade}, "hold2", "run1 mute2 call2"},
		{ofMember, []string{memberChats, memberLeaves, "VOICE_STATE_UPDATE 'user_id':'5'"}, "", "run1 run2 run3"},
		{"/guilds/9/roles", []string{roleIsMade}, "", "run1"},
	} {
		for _, eventIsLate := range []bool{false, true} {
			r := newOutage(link.Settings{LoadTimeoutMS: 30_000})
			p := r.login(link.Message{Busy: true}, 0)
			before := p.copy.cursor.read
			if eventIsLate {
				p.write(tt.path)
			}
			r.commitAll(tt.events...)
			if !eventIsLate {
				p.write(tt.path)
			}
			r.run(0)
			ahead := p.describeQueue(before)
			p.copy.Handle(nil, link.Message{Op: link.OpReady, Shards: []int{0}})
			r.run(0)
			if later := p.describeQueue(before); ahead != tt.ahead || later != tt.later {
				t.Errorf("%s, %q: %q, and then %q", tt.path, tt.events, ahead, later)
			}
		}
	}
}

func TestResponseWaitsUntilTheProgramHasReadTheChange(t *testing.T) {
	r := newOutage(link.Settings{})
	p := r.login(link.Message{}, 0)
	want := func(responses int, when string) {
		t.Helper()
		if r.responses != responses {
			t.Fatalf("%d responses %s", r.responses, when)
		}
	}
	r.commitAll(memberChats)
	p.write("/guilds/1/members/5")
	want(1, "to a write without an event")

	r.commitAll(memberChanges)
	p.write("/guilds/1/members/5")
	want(1, "before the program has read the event")
	p.read()
	r.run(0)
	want(2, "after that")

	r.commitAll(memberChanges)
	p.write("/guilds/1/members/5")
	r.run(longestChangeWait)
	want(3, "to a program that is blocked")
}
