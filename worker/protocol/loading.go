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

// set records whether the program is loading, and reports whether this call ends a loading.
func (l *loading) set(inProgress bool, now Time) (ended bool) {
	if inProgress && !l.inProgress {
		l.beganAt = now
	}
	ended = l.inProgress && !inProgress
	l.inProgress = inProgress
	return ended
}

func (c *WorkerCopy) setLoading(s *Stream, inProgress bool) {
	if ended := s.loading.set(inProgress, c.now()); ended && c.eventsWaitForLoading() {
		c.host.emit(Loaded{Copy: c.ID, Took: c.now() - s.loading.beganAt})
	}
}

// eventsWaitForLoading is false if the bot's owner has switched the wait off.
func (c *WorkerCopy) eventsWaitForLoading() bool { return c.settings.LoadTimeoutMS > 0 }

// isLoading reports whether events have to wait for the program's loading now.
func (c *WorkerCopy) isLoading() bool {
	return c.eventsWaitForLoading() && c.connections.anyIsLoading()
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
			c.setLoading(s, false)
		}
	}
}
