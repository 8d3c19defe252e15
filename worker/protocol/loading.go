package protocol

import "github.com/botnode/botnode/fsm"

// Programs load their data when their library is ready. Without botnode, few commands arrive during that loading. With
// botnode, all that have waited for the start would arrive then. So the queue waits until the add-on says that the
// program has loaded.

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

// isLoading reports whether events have to wait for the program's loading now. The bot's owner can switch that off.
func (l *lifecycle) isLoading() bool {
	if !l.addons.reportEvents() { // nothing tells when its library is ready
		return !l.connections.allAreReady(l.now(), l.host.Warmup)
	}
	return l.settings.LoadTimeoutMS > 0 && l.connections.anyIsLoading()
}

// checkLoading ends the wait for the program when its time is up. It also ends the wait if the program may be waiting
// for a voice connection, which it gets only after it has taken over.
func (l *lifecycle) checkLoading() {
	if !l.isLoading() {
		return
	}
	waitsForVoice := !l.status.hasServed && l.copy.voice.joinIsOverdue(l.now())
	for _, s := range l.connections.streams {
		if s.loading.inProgress && (waitsForVoice || l.host.due(s.loading.beganAt+millis(l.settings.LoadTimeoutMS))) {
			s.loading.set(false, l.now())
		}
	}
}

// proposeReady lets the copy take over. If it is still loading, the state is told so.
func (l *lifecycle) proposeReady(v *view) {
	if !l.isLoading() || !v.state.Allows(new(fsm.ReportLoading)) {
		l.proposeState(fsm.CopyReady)
	} else if l.isServing() {
		l.reports.raiseState(l.host, fsm.CopyReady, &fsm.ReportLoading{ConsumerRef: l.Ref, ID: l.ID, IsLoading: true})
	}
}

// reportLoaded tells the state when a copy that has taken over before has loaded.
func (l *lifecycle) reportLoaded(v *view) {
	hasLoaded := l.cursor.isFollowing() && !l.isLoading()
	if v.me.IsLoading && hasLoaded && l.host.committed(l.startup.loadedCall) {
		l.startup.loadedCall = l.host.propose(&fsm.ReportLoading{ConsumerRef: l.Ref, ID: l.ID})
	}
}
