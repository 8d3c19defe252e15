package protocol

import (
	"time"

	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/worker/lookahead"
)

// Programs load their data when their library is ready. Without botnode, few events arrive during that loading. With
// botnode, all events that have waited for the start would arrive then. So no event begins until the add-on says that
// the program has loaded.

// longestChatWait is how long new chat waits for the loading where the bot may punish. A plain supervisor's bot would
// be filtering that chat already, and a spam filter would take the chat of a longer time for a burst.
const longestChatWait = 4 * time.Second

// loading says whether the process behind one gateway connection is still loading its data.
type loading struct {
	inProgress bool
	beganAt    Time
	// beginsAtTakeover means that the copy is a standby, whose add-on puts the loading off until the copy takes over.
	beginsAtTakeover bool
}

// set records whether the program is loading.
func (l *loading) set(inProgress bool, now Time) {
	if inProgress && !l.inProgress {
		l.beganAt = now
	}
	l.inProgress = inProgress
}

// waitingChat is the search for the first chat that waits for the program's loading.
type waitingChat struct {
	searchedTo uint64
	isFound    bool
	foundAt    Time
}

// isLoading reports whether events have to wait for the program's loading now. The bot's owner can switch that off.
func (l *lifecycle) isLoading() bool {
	return l.settings.LoadTimeoutMS > 0 && l.connections.anyIsLoading()
}

// checkLoading ends the wait for the program when its time is up, or that of new chat. It also ends the wait if the
// program may be waiting for a voice connection, which it gets only after it has taken over.
func (l *lifecycle) checkLoading(v *view) {
	if !l.isLoading() {
		l.waitingChat = waitingChat{}
		return
	}
	waitsForVoice := !l.status.hasServed && l.copy.voice.joinIsOverdue(l.now())
	chatIsOverdue := l.findsWaitingChat(v) && l.host.due(l.waitingChat.foundAt+longestChatWait)
	for _, s := range l.connections.streams {
		if !s.loading.inProgress {
			continue
		}
		if waitsForVoice || chatIsOverdue || l.host.due(s.loading.beganAt+millis(l.settings.LoadTimeoutMS)) {
			s.loading.set(false, l.now())
		}
	}
}

// findsWaitingChat reports whether chat from after the login waits for nothing but the loading, where the bot may
// punish. An owner who has all events replayed has said that the bot can take them late.
func (l *lifecycle) findsWaitingChat(v *view) bool {
	chat := &l.waitingChat
	late := &l.copy.superseding
	isNextToServe := v.me.Serves() || !v.hasActiveCopy()
	if chat.isFound || !isNextToServe || !l.cursor.isFollowing() || !late.isOn() {
		return chat.isFound
	}
	for e := range v.bot.RetainedFrom(max(chat.searchedTo, l.cursor.read, late.loggedIn.pos) + 1) {
		chat.searchedTo = e.Pos
		if l.connections.forEvent(e) == nil || v.needsNoRun(e) || !lookahead.IsModeratedChat(e, v.bot.Cache()) {
			continue
		}
		if sentAt := origin.FirstID(e.Raw).Time().UnixMilli(); !late.isBeforeLogin(e, late.onOwnClock(sentAt)) {
			chat.isFound = true
			chat.foundAt = l.now()
			break
		}
	}
	return chat.isFound
}
