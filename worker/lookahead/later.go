package lookahead

import (
	"slices"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// Reason says why a waiting event only updates the cache.
type Reason string

// The reasons.
const (
	// Undone means that what the event is about is gone: its message or channel was deleted, or its member has left.
	Undone Reason = "undone"
	// Replaced means that the same object has changed again.
	Replaced Reason = "replaced"
	// NewerChat means that the event is chat, whose author has written more since, and that the bot may punish there.
	NewerChat Reason = "newer_chat"
	// ReplayOff means that the worker gets no events from before its login. Later never returns it.
	ReplayOff Reason = "replay_off"
)

// Later knows which waiting events are superseded by later ones. Its zero value knows no events.
type Later struct {
	// ReplacesUpTo is the last position whose event replaces earlier ones. The later events include the changes that
	// the bot makes during its backlog, which must not hide from it what others have changed.
	ReplacesUpTo uint64

	objects map[object]history
}

// history has the positions of the newest events about an object.
type history struct {
	setAt, removedAt uint64
	// chatAt is set for a member, and channel, the newest voice channel, for a voice state.
	chatAt  uint64
	channel discord.Snowflake
	// If isHalfMuted is set, the listeners have missed an event with the effect muted, and not yet its opposite.
	isHalfMuted bool
	muted       effect
}

// Add takes the journal's next event. self is the bot's user.
func (l *Later) Add(e *fsm.Entry, self discord.Snowflake) {
	s, isKnown := subjectOf(e)
	if !isKnown {
		return
	}
	remove := func(h *history) { h.removedAt = e.Pos }
	set := func(h *history) {
		if e.Pos <= l.ReplacesUpTo {
			h.setAt = e.Pos
		}
	}
	switch {
	case e.Type == discord.EventMessageCreate: // most events are messages, so they take no memory each
		l.note(object{kind: typing, guild: e.Guild, id: s.user}, set)
		if isChat(e, self) {
			l.note(object{kind: member, guild: e.Guild, id: s.user}, func(h *history) { h.chatAt = e.Pos })
		}
	case e.Type == discord.EventMessageDeleteBulk:
		for _, id := range elements(jsonscan.Get(e.Raw, "ids")) {
			l.note(object{kind: message, guild: e.Guild, id: idOf(id)}, remove)
		}
	case s.kind == voiceState:
		l.note(s.object, func(h *history) { h.noteVoiceState(e) })
		if s.effect != removes {
			l.note(s.object, set)
		}
	case s.effect == removes:
		l.note(s.object, remove)
	default:
		l.note(s.object, set)
	}
}

func (l *Later) note(o object, change func(*history)) {
	if l.objects == nil {
		l.objects = map[object]history{}
	}
	h := l.objects[o]
	change(&h)
	l.objects[o] = h
}

// noteVoiceState counts only a change of the channel as a removal. A member who joins and then mutes the microphone has
// still joined.
func (h *history) noteVoiceState(e *fsm.Entry) {
	now := idAt(e.Raw, "channel_id")
	if now != h.channel {
		h.removedAt = e.Pos
	}
	h.channel = now
}

// Supersedes returns why an event that has been added is superseded, or "". guilds is the present cache.
func (l *Later) Supersedes(e *fsm.Entry, guilds *cache.Cache) Reason {
	s, isKnown := subjectOf(e)
	if !isKnown {
		return ""
	}
	isGone := func(o object) bool { return l.objects[o].removedAt > e.Pos }
	hasNewerChat := l.objects[object{kind: member, guild: e.Guild, id: s.user}].chatAt > e.Pos
	hasLostItsObject := s.effect != removes && isGone(s.object)
	switch {
	case hasLostItsObject || slices.ContainsFunc(s.dependencies(e), isGone):
		return Undone
	case s.effect != creates && l.objects[s.object].setAt > e.Pos:
		return Replaced
	case hasNewerChat && isChat(e, guilds.SelfID()) && mayPunish(guilds, e.Guild, idAt(e.Raw, "channel_id")):
		return NewerChat
	}
	return ""
}

// NoteMuted records that no listener is called for an event.
func (l *Later) NoteMuted(e *fsm.Entry) {
	s, _ := subjectOf(e)
	isToggle := s.kind == reaction || s.kind == pollVote || s.kind == interest || s.kind == ban
	isMembership := (s.kind == member || s.kind == guild) && s.effect != updates
	if !isToggle && !isMembership {
		return
	}
	// A member who comes back has lost all roles, so that join has to run. And a new session repeats each guild.
	isJoin := s.effect == creates && string(jsonscan.Get(e.Raw, "unavailable")) != "false"
	beginsPair := (isToggle || isJoin) && !l.UndoesMuted(e)
	l.note(s.object, func(h *history) {
		h.isHalfMuted = beginsPair
		h.muted = s.effect
	})
}

// UndoesMuted reports whether an event only takes back a muted one. A bot that counts reactions must not see the
// removal of a reaction that it hasn't counted.
func (l *Later) UndoesMuted(e *fsm.Entry) bool {
	s, _ := subjectOf(e)
	h := l.objects[s.object]
	return h.isHalfMuted && s.effect != updates && s.effect != h.muted
}
