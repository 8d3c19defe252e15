package model

import (
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/deferral"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

const (
	botUser    discord.Snowflake = 7
	voiceGuild discord.Snowflake = 9 << 22 // it gets only messages
	// answerWindow is the time that Discord allows for a first answer.
	answerWindow = 3 * time.Second
)

// What users ask for. The commands are named for how programs answer them.
const (
	askMenu    = "menu"
	askPrivate = "private"
	askForm    = "form"
	askNothing = "nothing"
	askClick   = "click"
)

// display is what the user of an interaction sees.
type display uint8

const (
	showsNothing display = iota // it has had no first answer
	showsSource                 // a deferred update
	showsThinking
	showsStub
	showsAnswer
	showsDeleted
	showsNotice       // that the bot is stopped
	showsInterruption // the notice that the bot has restarted
)

// interaction is one as Discord has it.
type interaction struct {
	id       discord.Snowflake
	asks     string
	at       Time
	menu     *interaction // whose answer was clicked
	original display
	private  bool // the deferral is private
	followed bool // a follow-up has the answer

	// For the judge.
	pos            uint64
	writers        []*program // of its menu
	cameDuringStop bool
	hasBegun       bool // a node has given it to a program to run
}

func (x *interaction) token() string { return x.id.String() }

// users models the users of a worker with conversations, and Discord's side of their interactions.
type users struct {
	s          *Sim
	all, menus []*interaction
	byID       map[discord.Snowflake]*interaction
}

// wall returns the time in Unix milliseconds. It stands still in the histories that don't need it.
func (s *Sim) wall() int64 {
	if !s.knobs.Conversations {
		return 1
	}
	return discord.Snowflake(0).Time().Add(s.now).UnixMilli()
}

// vary moves some messages to the voice guild, and makes interactions of others. Their ids have the time.
func (u *users) vary(e *fsm.Event) {
	s := u.s
	id := discord.Snowflake(uint64(s.now.Milliseconds())<<22 | s.discord.worlds)
	if s.chance(0.4) {
		if s.chance(0.5) {
			e.Guild = voiceGuild
			e.Lane = voiceGuild + 1
		}
		e.Raw = fmt.Appendf(nil, `{"id":"%d","guild_id":"%d","channel_id":"%d"}`, id, e.Guild, e.Lane)
		return
	}
	x := &interaction{id: id, at: s.now}
	x.asks = []string{askMenu, askMenu, askPrivate, askForm, askNothing}[s.rng.IntN(5)]
	what := fmt.Sprintf(`"type":2,"data":{"name":%q}`, x.asks)
	if n := len(u.menus); n > 0 && s.chance(0.4) {
		x.asks = askClick
		x.menu = u.menus[n-1-s.rng.IntN(min(n, 4))]
		what = fmt.Sprintf(`"type":3,"data":{"custom_id":"b"},"message":{"id":"%d","interaction_metadata":{"id":"%d"}}`,
			x.menu.id+1<<21, x.menu.id)
	}
	u.all = append(u.all, x)
	u.byID[x.id] = x
	e.Type = discord.EventInteractionCreate
	e.Raw = fmt.Appendf(nil, `{"id":"%d","application_id":"7","token":%q,%s}`, x.id, x.token(), what)
}

// of returns the interaction of an event, or nil.
func (u *users) of(e *fsm.Entry) *interaction {
	if e.Type != discord.EventInteractionCreate {
		return nil
	}
	return u.byID[discord.Snowflake(jsonscan.ID(jsonscan.Get(e.Raw, "id")))]
}

// callback takes a first answer.
func (u *users) callback(x *interaction, shows display, private bool) deferral.Outcome {
	u.s.tracef("discord: event %d, %v old, shows %d and gets the answer %d", x.pos, u.s.now-x.at, x.original, shows)
	switch {
	case u.s.now-x.at >= answerWindow:
		return deferral.Expired
	case x.original != showsNothing:
		return deferral.Preceded
	}
	x.original = shows
	x.private = private
	return deferral.Accepted
}

// updateVoice takes an op 4.
func (u *users) updateVoice(payload []byte) {
	d := u.s.discord
	d.worlds++
	raw := fmt.Appendf(nil, `{"user_id":"%d","channel_id":%s,"session_id":"%d"}`,
		botUser, jsonscan.Get(payload, "channel_id"), d.worlds)
	d.broadcast(d.pickGuild(0), fsm.Event{Type: discord.EventVoiceStateUpdate, Guild: voiceGuild, Raw: raw})
}

// hasChannel reports whether an op 4 or a voice state names a channel.
func hasChannel(payload []byte) bool { return jsonscan.ID(jsonscan.Get(payload, "channel_id")) != 0 }
