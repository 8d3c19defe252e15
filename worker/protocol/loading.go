package protocol

// Programs load their data when their library is ready. Without botnode, few events arrive during that loading. With
// botnode, all events that have waited for the start would arrive then. So no event begins until the add-on says that
// the program has loaded.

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
func (c *WorkerCopy) isLoading() bool {
	return c.settings.LoadTimeoutMS > 0 && c.connections.anyIsLoading()
}

// checkLoading ends the wait for the program when its time is up. It also ends the wait if the program may be waiting
// for a voice connection, which it gets only after it has taken over.
func (c *WorkerCopy) checkLoading() {
	if !c.isLoading() {
		return
	}
	waitsForVoice := !c.status.hasServed && c.voice.joinIsOverdue(c.now())
	for _, s := range c.connections.streams {
		if !s.loading.inProgress {
			continue
		}
		if waitsForVoice || c.host.due(s.loading.beganAt+millis(c.settings.LoadTimeoutMS)) {
			s.loading.set(false, c.now())
		}
	}
}
