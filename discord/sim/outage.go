package sim

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"time"
)

// withheld holds the delayed answers to IDENTIFYs that arrived during "no_ready".
type withheld []func()

// withhold keeps an IDENTIFY's READY back while "no_ready" is on.
func (f *faults) withhold(answer func()) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unready {
		f.waiting = append(f.waiting, answer)
	}
	return f.unready
}

// release returns what was withheld, once "no_ready" is off.
func (f *faults) release() (all withheld) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.unready {
		all, f.waiting = f.waiting, nil
	}
	return all
}

// refuseIdentify consumes one pending "refuse_identify" fault.
func (f *faults) refuseIdentify() bool { return f.countdown(&f.strict) }

// outlast delays the counting of an IDENTIFY by a random time up to IdentifyLate.
func (s *Server) outlast() {
	if most := s.opts.IdentifyLate; most > 0 {
		s.sleep(rand.N(most))
	}
}

// A connection may send presenceLimit presence updates per presenceWindow
// (events/gateway-events.mdx, "Update Presence").
const (
	presenceLimit  = 5
	presenceWindow = 20 * time.Second
)

// badPresence reports whether a presence's activities isn't a list, null for instance. Discord
// answers that with op 9 (discord-api-docs issue 2559). Older libraries send game and no
// activities, which is accepted.
func badPresence(d json.RawMessage) bool {
	var p map[string]json.RawMessage
	if json.Unmarshal(d, &p) != nil {
		return true
	}
	activities, said := p["activities"]
	return said && !bytes.HasPrefix(activities, []byte("["))
}

// shows counts a change of presence, and reports whether it is within the limit. Only the
// connection's reader calls it.
func (c *conn) shows() bool {
	now := time.Now()
	for len(c.shown) > 0 && now.Sub(c.shown[0]) > presenceWindow {
		c.shown = c.shown[1:]
	}
	if len(c.shown) >= presenceLimit {
		return false
	}
	c.shown = append(c.shown, now)
	return true
}
