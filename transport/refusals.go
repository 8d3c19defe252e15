package transport

import (
	"errors"
	"maps"
	"sync"
	"time"

	"go.uber.org/zap"
)

const (
	// refusalAgain is the interval between two log lines about the same refusal. A refused peer retries several times a
	// second.
	refusalAgain = time.Minute
	// refusalLasts is how long an address must refuse this node before that is logged. A short refusal is normal,
	// because the others may not yet know a node that has just joined.
	refusalLasts = 3 * time.Second
	// refusalsTold bounds the refusals logged per minute, since a stranger controls part of a refusal's text.
	refusalsTold = 256
	// refusalHolds is how long a refusal counts as current.
	refusalHolds = 15 * time.Second
)

// refusals tracks refused handshakes, so that not every attempt is logged. The zero value is ready.
type refusals struct {
	mu   sync.Mutex
	told map[string]time.Time // what was logged, and when
	by   map[string]*refusing // by the address that was dialled
}

// refusing is a run of refused handshakes with one address.
type refusing struct {
	cause       *RefusedError
	since, last time.Time
}

// shouldLog reports whether the refusal that the text in what describes should be logged now, and if so records it as
// logged.
func (r *refusals) shouldLog(what string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.told, func(_ string, at time.Time) bool { return now.Sub(at) >= refusalAgain })
	if _, told := r.told[what]; told || len(r.told) >= refusalsTold {
		return false
	}
	if r.told == nil {
		r.told = make(map[string]time.Time)
	}
	r.told[what] = now
	return true
}

// dialled records the outcome of a handshake with addr, and returns the refusal once it has lasted refusalLasts.
func (r *refusals) dialled(addr string, err error, now time.Time) (lasting *RefusedError) {
	r.mu.Lock()
	defer r.mu.Unlock()
	cause, refused := errors.AsType[*RefusedError](err)
	if !refused {
		if err == nil {
			delete(r.by, addr)
		}
		return nil
	}
	was := r.by[addr]
	if was == nil || now.Sub(was.last) >= refusalHolds {
		maps.DeleteFunc(r.by, func(_ string, old *refusing) bool { return now.Sub(old.last) >= refusalHolds })
		was = &refusing{since: now}
		if r.by == nil {
			r.by = make(map[string]*refusing)
		}
		r.by[addr] = was
	}
	was.cause = cause
	was.last = now
	if now.Sub(was.since) < refusalLasts {
		return nil
	}
	return cause
}

// current returns the current refusal for addr, or nil.
func (r *refusals) current(addr string, now time.Time) *RefusedError {
	r.mu.Lock()
	defer r.mu.Unlock()
	if was := r.by[addr]; was != nil && now.Sub(was.last) < refusalHolds {
		return was.cause
	}
	return nil
}

// Refusal returns why recent handshakes with addr were refused, by either side. It returns nil if none was refused
// recently, or if a handshake has succeeded since.
func (t *Transport) Refusal(addr string) error {
	if cause := t.refusals.current(addr, time.Now()); cause != nil {
		return cause
	}
	return nil
}

// noteDialled records the outcome of a handshake, and warns about a lasting refusal.
func (t *Transport) noteDialled(addr string, err error) {
	cause := t.refusals.dialled(addr, err, time.Now())
	if cause != nil && t.refusals.shouldLog("by "+addr+" "+cause.text(), time.Now()) {
		t.log.Warn("handshake with another node was rejected",
			zap.String("addr", addr), zap.String("code", "node_refused"),
			zap.String("error", cause.text()))
	}
}
