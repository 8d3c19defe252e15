package payload

import (
	"sync/atomic"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/internal/deepcopy"
)

const (
	// recentEvents is how many events Recent keeps. The handlers of an event begin at nearly the same time.
	recentEvents = 128
	// maxShared is the size of the largest event that Recent keeps, which bounds its memory.
	maxShared = 16 << 10
)

// Recent decodes an event once for all of its handlers, and gives each a copy of its own. It is safe for concurrent
// use, and its zero value is ready.
type Recent struct {
	events [recentEvents]atomic.Pointer[original]
}

// original is a decoded event that no handler gets to see.
type original struct {
	d     []byte
	value gateway.EventData
}

// of reports whether o was decoded from these very bytes. Positions won't tell: they start again after a restore.
func (o *original) of(d []byte) bool { return o != nil && len(o.d) == len(d) && &o.d[0] == &d[0] }

// Decode is the function Decode for the event at a position of the journal. shared says that other handlers will ask
// for it, too. d must never change.
func (r *Recent) Decode(pos uint64, event string, d []byte, shared bool) (gateway.EventData, error) {
	slot := &r.events[pos%recentEvents]
	if o := slot.Load(); o.of(d) {
		if v, ok := deepcopy.Of(o.value); ok {
			return v, nil
		}
	}
	v, err := Decode(event, d)
	if err != nil || !shared || len(d) == 0 || len(d) > maxShared {
		return v, err
	}
	own, ok := deepcopy.Of(v)
	if !ok {
		return v, nil
	}
	slot.Store(&original{d: d, value: v})
	return own, nil
}
