package drafts

import "time"

// patience is how long a turn waits at a gate. Then it proceeds alongside the turn inside, and waits at no other
// gate: the author's function inside may take any time, and hold many keys.
const patience = 100 * time.Millisecond

// gate lets one turn at a time compute a key's new value. If many did so concurrently, each would find again and
// again that another was quicker.
type gate struct {
	inside chan struct{} // holds one token while a turn is inside
	users  int           // inside or waiting
	since  time.Time     // when the turn that is inside came in
}

// pass waits until the turn is inside a key's gate, or gives up after patience. It reports whether this call entered
// the gate. The drafts are unlocked while it waits.
func (t *Turn) pass(key string) bool {
	if _, inside := t.gates[key]; inside {
		return false
	}
	g := t.d.gates[key]
	if g == nil {
		g = &gate{inside: make(chan struct{}, 1)}
		t.d.gates[key] = g
	}
	g.users++
	if !t.wait(g) {
		if t.d.gates[key] == g && t.d.now().Sub(g.since) >= patience {
			delete(t.d.gates, key) // the turn inside may hang, so later turns get a new gate
		}
		t.d.quit(key, g)
		return false
	}
	put(&t.gates, key, g)
	g.since = t.d.now()
	return true
}

func (t *Turn) wait(g *gate) (passed bool) {
	select {
	case g.inside <- struct{}{}:
		return true
	default:
	}
	if t.hasty {
		return false
	}
	t.aside(func() {
		timer := time.NewTimer(patience)
		defer timer.Stop()
		select {
		case g.inside <- struct{}{}:
			passed = true
		case <-timer.C:
		}
	})
	t.hasty = !passed
	return passed
}

// out has the turn leave the gates of keys.
func (t *Turn) out(keys ...string) {
	for _, key := range keys {
		if g := t.gates[key]; g != nil {
			delete(t.gates, key)
			<-g.inside
			t.d.quit(key, g)
		}
	}
}

// outOfAll has the turn leave all gates: its writes are visible to others now, or never will be.
func (t *Turn) outOfAll() {
	for key := range t.gates {
		t.out(key)
	}
}

// spoil marks the turn's run as stale.
func (t *Turn) spoil() {
	t.stale = true
	t.outOfAll()
}

func (d *Drafts) quit(key string, g *gate) {
	if g.users--; g.users == 0 && d.gates[key] == g {
		delete(d.gates, key)
	}
}
