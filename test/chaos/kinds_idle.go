//go:build unix

package chaos

// idle has users, the store's clients and the run's own questions rest, so that only heartbeats cross the connections
// between nodes, and nothing crosses those to Discord's API. The schedule has the next fault begin before that ends.
func idle(r *run, _ fault) (string, func(), error) {
	r.idle.Store(true)
	r.did("idle")
	return "nobody uses the cluster", func() { r.idle.Store(false) }, nil
}

// withIdleTimes returns the options for a schedule. Its idle times add to the run's length.
func (o options) withIdleTimes(faults []fault) options {
	for _, f := range faults {
		if f.kind.idles {
			o.idleTime += f.length
		}
	}
	return o
}

// keepsTime reports whether the bot has its timers and its schedule, which would keep the nodes from being idle.
func (o options) keepsTime() bool { return o.idleTime == 0 }

// idleSpans are the times in which nobody has written. r.mu is held.
func (r *run) idleSpans() (spans []span) {
	for _, x := range r.records {
		if x.kind.idles {
			spans = append(spans, span{x.begun, x.end})
		}
	}
	return spans
}
