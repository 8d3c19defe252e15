package protocol

import (
	"cmp"
	"time"

	"github.com/botnode/botnode/worker/link"
)

// A program may log out on purpose: a command restarts it, or it is a script that runs before the bot. Its copy then
// goes on without a gateway connection, until the program logs in again or its processes have ended.

// logoutWait is how long an add-on has, after its gateway connection has closed, to say that this was a logout.
const logoutWait = 250 * time.Millisecond

// loginState is whether a program has logged out on purpose.
type loginState uint8

const (
	// notLoggedOut is the state from the program's start, and again from each new login.
	notLoggedOut loginState = iota
	// loggedOutByItself means that the program has logged out, and no event has asked for that.
	loggedOutByItself
	// loggedOutByEvent means that the listener of an event has logged out, as a restart command does.
	loggedOutByEvent
)

// login tells a program's logout from a crash.
type login struct {
	state loginState
	// closedAt is when a gateway connection closed without a logout; 0 if none has.
	closedAt Time
	// unfinished are the events that were running at the logout, besides the one that has caused it. They count as
	// finished, and as interrupted if the program ends without another login.
	unfinished []*Event
}

// logOut records a logout, which also explains a connection that has closed just before.
func (l *login) logOut(byEvent bool) {
	l.state = loggedOutByItself
	if byEvent {
		l.state = loggedOutByEvent
	}
	l.closedAt = 0
}

func (l *login) isLoggedOut() bool { return l.state != notLoggedOut }

// noteClose records the first connection that closes without a logout.
func (l *login) noteClose(now Time) {
	l.closedAt = cmp.Or(l.closedAt, now, 1) // never 0, which stands for no close
}

func (l *login) hasUnexplainedClose() bool { return l.closedAt != 0 }

// mayEnd reports whether the program has logged out, and may end without being treated as crashed. If a program logs
// out by itself soon after its start, its end does count as a crash. Otherwise it would be restarted again and again
// without a pause.
func (l *login) mayEnd(hasServedLongEnough bool) bool {
	if l.state == loggedOutByItself {
		return hasServedLongEnough
	}
	return l.state == loggedOutByEvent
}

// handleLogout takes the link.OpQuit of one process.
func (l *lifecycle) handleLogout(from *addonLink, m link.Message) {
	for _, pos := range m.Events { // the events that the add-on reports as finished with the logout
		if e := l.events.runningAt(pos); e == nil || pos == m.Event || e.rerun.waitsForUser {
			l.copy.delivery.finish(pos, 0)
		} else if l.events.finish(pos, l.now()) != nil {
			l.login.unfinished = append(l.login.unfinished, e)
		}
	}
	if from.loggedOut {
		return
	}
	before := l.login
	from.loggedOut = true
	l.login.logOut(m.Event != 0)
	l.reports.progressIsAwaited = true // the cluster is told at once which events are finished
	if !l.isServing() {
		return
	}
	othersAreLoggedIn := l.addons.anyLink(func(other *addonLink) bool { return !other.loggedOut })
	switch {
	case !othersAreLoggedIn:
		l.awaitNextLogin()
	case l.cursor.isFollowing() && l.mayEndAfterLogout(): // the copy gets events, and its end would be no crash
		l.drainOtherProcesses(from)
	default: // this logout is ignored, so its closed connection counts as any other
		from.loggedOut = false
		l.login = before
	}
}

// awaitNextLogin ends all connections. The events that were sent on them and are not finished have not begun, and are
// left to the next login or the next copy.
func (l *lifecycle) awaitNextLogin() {
	l.connections.endAll()
	l.events.holdThoseOfEndedStreams()
	l.connections.streams = nil
	l.cursor.unset()
	l.startup.beganAt = l.now()
}

// drainOtherProcesses ends the connections of the process that has logged out. All processes of a copy share one
// cursor, so the others can't go on without it: they finish their events, and then the copy stops.
func (l *lifecycle) drainOtherProcesses(loggedOut *addonLink) {
	l.endConnectionsOf(loggedOut)
	l.askedToDrain = true
	l.cursor.takesNoMore = true
}

// endConnectionsOf ends the connections of one process, and leaves its unfinished events to the next copy.
func (l *lifecycle) endConnectionsOf(process *addonLink) {
	for _, s := range l.connections.streams {
		if s.link == process {
			s.end()
		}
	}
	l.events.holdThoseOfEndedStreams()
}

func (l *lifecycle) mayEndAfterLogout() bool {
	return l.login.mayEnd(l.status.hasServedFor(healthyAfter, l.now()))
}

// exitedOnPurpose reports whether the copy's processes have ended after a logout, in a way that is no crash. If an
// event's listener has logged out, as a restart command does, any exit code will do. Otherwise the code has to be 0.
func (l *lifecycle) exitedOnPurpose() bool {
	if !l.processes.haveEnded() || !l.mayEndAfterLogout() {
		return false
	}
	return l.login.state == loggedOutByEvent || l.processes.exit.withZero
}

// checkUnexplainedClose stops a copy whose gateway connection has closed, once no logout can explain that any more.
func (l *lifecycle) checkUnexplainedClose() {
	if l.login.hasUnexplainedClose() && l.host.due(l.login.closedAt+logoutWait) {
		l.halt(causeDisconnected, whyDisconnected)
	}
}
