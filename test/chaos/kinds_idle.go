//go:build unix

package chaos

import "time"

// idle pauses the users, the store's clients and the run's own status requests. Then only heartbeats cross the
// connections between nodes, and nothing crosses the connections to Discord's API. The schedule has the next fault
// begin before the idle time ends.
func idle(r *run, _ fault) (string, func(), error) {
	r.did("idle")
	return "nobody uses the cluster", r.beginIdleTime(), nil
}

// beginIdleTime has nobody use the cluster until end is called.
func (r *run) beginIdleTime() (end func()) {
	begun := time.Now()
	r.idlers.Add(1)
	return func() {
		r.idlers.Add(-1)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.idleTimes = append(r.idleTimes, span{begun, time.Now()})
	}
}

func (r *run) isIdle() bool { return r.idlers.Load() > 0 }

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
