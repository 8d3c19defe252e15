package protocol

import "slices"

// Programs load their data when their library is ready. Under a plain supervisor few events come in that moment, but
// here a whole backlog would. So no event begins until the add-on says that the program has loaded.

// load is the part of a Stream that follows its program's loading.
type load struct {
	loading      bool
	loadingSince Time
	// loadsAtTakeover means that the add-on puts the program's start off while the copy is a standby.
	loadsAtTakeover bool
}

func (s *Stream) setLoading(loading bool) {
	host := s.copy.host
	if loading && !s.loading {
		s.loadingSince = host.at.Now
	}
	if !loading && s.loading && s.copy.waitsForLoading() {
		host.emit(Loaded{Copy: s.copy.ID, Took: host.at.Now - s.loadingSince})
	}
	s.loading = loading
}

func (c *Copy) waitsForLoading() bool { return c.settings.LoadTimeoutMS > 0 }

// isLoading reports whether events have to wait for the program.
func (c *Copy) isLoading() bool {
	return c.waitsForLoading() && slices.ContainsFunc(c.streams, func(s *Stream) bool { return s.loading })
}

// checkLoading ends the wait when its time is up, or when the program may itself be waiting to take over.
func (c *Copy) checkLoading() {
	if !c.isLoading() {
		return
	}
	needsToServe := c.joinIsOverdue()
	for _, s := range c.streams {
		if s.loading && (needsToServe || c.host.due(s.loadingSince+millis(c.settings.LoadTimeoutMS))) {
			s.setLoading(false)
		}
	}
}
