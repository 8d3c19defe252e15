package payload

import (
	"fmt"
	"sync/atomic"

	"github.com/disgoorg/disgo/gateway"

	"github.com/botnode/botnode/internal/base/deepcopy"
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

// original is a decoded event from which the handlers' copies are made. No handler gets the original itself.
type original struct {
	d     []byte
	value gateway.EventData
}

// of reports whether o was decoded from the very same bytes in memory as d. Journal positions can't be compared
// instead, because they are used again after a restore.
func (o *original) of(d []byte) bool { return o != nil && len(o.d) == len(d) && &o.d[0] == &d[0] }

// Event is an event of the journal.
type Event struct {
	Pos    uint64
	Type   string
	Raw    []byte // must never change
	Shared bool   // other handlers will ask for it, too
}

// DecodeAs is Decode for one of an event's handlers. E is the event's type, or gateway.EventData.
func DecodeAs[E gateway.EventData](r *Recent, e Event) (event E, err error) {
	slot := &r.events[e.Pos%recentEvents]
	if o := slot.Load(); o.of(e.Raw) {
		if event, ok := copyAs[E](o.value); ok {
			return event, nil
		}
	}
	v, err := Decode(e.Type, e.Raw)
	if err != nil {
		return event, err
	}
	if e.Shared && len(e.Raw) > 0 && len(e.Raw) <= maxShared {
		if event, ok := copyAs[E](v); ok {
			slot.Store(&original{d: e.Raw, value: v})
			return event, nil
		}
	}
	event, ok := v.(E)
	if !ok {
		return event, fmt.Errorf("event %s decoded to unexpected type %T", e.Type, v)
	}
	return event, nil
}

// copyAs copies the event as its own type, which saves the allocation of an interface's value.
func copyAs[E gateway.EventData](v gateway.EventData) (E, bool) {
	event, ok := v.(E)
	if !ok {
		return event, false
	}
	return deepcopy.Of(event)
}
