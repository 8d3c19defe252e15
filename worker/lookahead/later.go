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
	// mutedUpTo has, for each object with a muted event, the position of the event that takes that one back.
	mutedUpTo map[object]uint64
}

// history has the positions of the newest events about an object.
type history struct {
	setAt, removedAt uint64
	// chatAt and joinedAt are set for a member.
	chatAt, joinedAt uint64
	// hasMutedRemoval means that the listeners have missed the object's removal, since it was back at setAt.
	hasMutedRemoval bool
	// A voice state has last changed its channel at movedAt, to channel.
	movedAt uint64
	channel discord.Snowflake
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
	if s.kind == voiceState {
		l.note(s.object, func(h *history) { h.noteVoiceState(e) })
	}
	if e.Type == discord.EventGuildMemberAdd {
		l.note(s.object, func(h *history) { h.joinedAt = e.Pos })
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

// noteVoiceState counts only a change of the channel. A member who joins and then mutes the microphone has still
// joined.
func (h *history) noteVoiceState(e *fsm.Entry) {
	now := idAt(e.Raw, "channel_id")
	if now != h.channel {
		h.movedAt = e.Pos
	}
	h.channel = now
}

// IsUndoneAfterLogin reports whether an event from after the bot's login stays out. The event has been added. The
// deletion of a channel, a role or the like always runs (see NoteMuted), so its creation does too.
func (l *Later) IsUndoneAfterLogin(e *fsm.Entry) bool {
	s, _ := subjectOf(e)
	return l.isUndone(e) && (s.effect != creates || !s.kind.isMadeByRequest())
}

// isUndone reports whether what an event is about is gone by now.
func (l *Later) isUndone(e *fsm.Entry) bool {
	s, isKnown := subjectOf(e)
	if !isKnown {
		return false
	}
	isRemoved := l.objects[s.object].removedAt > e.Pos
	if s.kind == voiceState { // any event but a join also ends a stay that the listeners may know of
		return e.Join == fsm.JoinNew && isRemoved
	}
	// The messages and reactions of a member who has left still stand, so a listener can act on them after a return.
	isGone := func(o object) bool { return l.objects[o].removedAt > max(e.Pos, l.objects[o].joinedAt) }
	hasLostItsObject := s.effect != removes && isRemoved
	return hasLostItsObject || slices.ContainsFunc(s.dependencies(e), isGone)
}

// Supersedes returns why an event from before the bot's login is superseded, or "". The event has been added, and
// guilds is the present cache.
func (l *Later) Supersedes(e *fsm.Entry, guilds *cache.Cache) Reason {
	s, isKnown := subjectOf(e)
	if !isKnown {
		return ""
	}
	h := l.objects[s.object]
	hasLeftItsVoiceChannel := s.effect != removes && h.movedAt > e.Pos
	hasNewerChat := l.objects[object{kind: member, guild: e.Guild, id: s.user}].chatAt > e.Pos
	switch {
	case l.isUndone(e) || hasLeftItsVoiceChannel:
		return Undone
	case s.effect != creates && h.setAt > e.Pos:
		return Replaced
	case hasNewerChat && IsModeratedChat(e, guilds):
		return NewerChat
	}
	return ""
}

// NoteMuted records that no listener is called for an event. If a later event takes it back, that one is to be muted
// too, and so are the object's events in between: a bot that counts reactions must not see the removal of one that it
// hasn't counted.
//
// That doesn't hold for the deletion of what the bot may know without the event, as from the response to its own
// request. Nor does it hold for a message from before the login, whose deletion a plain supervisor's bot may see too.
func (l *Later) NoteMuted(e *fsm.Entry, self discord.Snowflake, isBeforeLogin bool) {
	s, _ := subjectOf(e)
	isToggle := s.kind == reaction || s.kind == pollVote || s.kind == interest || s.kind == ban
	// A new session repeats each guild.
	joinsGuild := s.kind == member || (s.kind == guild && string(jsonscan.Get(e.Raw, "unavailable")) != "false")
	joinsVoice := s.kind == voiceState && e.Join == fsm.JoinNew
	isNewMessage := s.kind == message && s.user != self && !isBeforeLogin
	h := l.objects[s.object]
	var takenBackAt uint64
	switch {
	case s.effect == removes && !isToggle: // a member who comes back has lost all roles, so that join has to run
		l.note(s.object, func(h *history) { h.hasMutedRemoval = true })
	case s.effect == removes:
		takenBackAt = h.setAt
	case h.hasMutedRemoval && e.Pos <= h.setAt: // the next removal ends the stay that the listeners know of
	case s.effect == creates && (isToggle || joinsGuild || joinsVoice || isNewMessage):
		takenBackAt = h.removedAt
	}
	if takenBackAt <= e.Pos {
		return
	}
	if l.mutedUpTo == nil {
		l.mutedUpTo = map[object]uint64{}
	}
	l.mutedUpTo[s.object] = takenBackAt
}

// FollowsMuted reports whether an event is muted together with an earlier one: see NoteMuted.
func (l *Later) FollowsMuted(e *fsm.Entry) bool {
	if len(l.mutedUpTo) == 0 {
		return false
	}
	s, _ := subjectOf(e)
	return e.Pos <= l.mutedUpTo[s.object]
}
