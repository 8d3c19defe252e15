// Package updates has the record by which a message ends at its last committed update, although the requests of several
// updates may reach Discord in any order. It sends nothing, and stores nothing. docs/design/replies.md has the design.
package updates

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/disgoorg/snowflake/v2"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/author/messages"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

const (
	// Lifetime is how long a record waits for an update. It outlasts the update's retries, and so ends only the wait
	// for an update whose timer was deleted.
	Lifetime = time.Hour
	// maxOpen bounds a record while Discord is down and users go on clicking.
	maxOpen = 256
)

// Key returns the store's key of a message's record.
func Key(message snowflake.ID) string { return fsm.ReservedPrefix + "updates/" + message.String() }

// Edit is a change of a message.
type Edit struct {
	// Fields is the JSON object that Discord gets. The message keeps the fields that it lacks.
	Fields json.RawMessage `json:"fields"`
	Files  messages.Files  `json:"files,omitempty"`
}

// then returns the one edit that has the effect of e and of a later edit.
func (e Edit) then(later Edit) Edit {
	e.Fields = jsonscan.Merge(nil, e.Fields, later.Fields, nil)
	if jsonscan.Get(later.Fields, "attachments") != nil { // the list names the files that come with its request
		e.Files = later.Files
	}
	return e
}

// Record exists for a message while any of its committed updates is open, which means that it may still make a request.
// An update is named by the id of its interaction.
type Record struct {
	// Open are the open updates, in the order of their commits.
	Open []snowflake.ID `json:"open"`
	// Last is the update that has committed last. It may be finished.
	Last snowflake.ID `json:"last"`
	// Combined has the effect of all updates since the record began, in the order of their commits.
	Combined Edit `json:"combined"`
	// Overlapped says that two updates have been open together, so that the message may show the wrong one.
	Overlapped bool `json:"overlapped,omitempty"`
}

// Decode returns the record in a value of the store. For nil, that is the record without updates.
func Decode(value []byte) (r Record, err error) {
	if value != nil {
		err = json.Unmarshal(value, &r)
	}
	return r, err
}

// Add opens an update, which consists of one edit or more.
func (r *Record) Add(id snowflake.ID, edits []Edit) {
	r.Overlapped = len(r.Open) > 0
	r.Open = slices.DeleteFunc(r.Open, func(open snowflake.ID) bool { return id.Time().Sub(open.Time()) > Lifetime })
	r.Open = append(r.Open, id)
	r.Open = r.Open[max(0, len(r.Open)-maxOpen):]
	r.Last = id
	for _, edit := range edits {
		r.Combined = r.Combined.then(edit)
	}
}

// IsOpen reports whether the record waits for an update.
func (r *Record) IsOpen(id snowflake.ID) bool { return slices.Contains(r.Open, id) }

// IsOnlyOpen reports whether the record waits for an update, and for no other.
func (r *Record) IsOnlyOpen(id snowflake.ID) bool { return len(r.Open) == 1 && r.Open[0] == id }

// Finish records that an update's requests are over. If it is the last to finish of updates that have overlapped, it
// stays open instead, and has to send Combined and to finish again.
func (r *Record) Finish(id snowflake.ID) (mustSendCombined bool) {
	if r.IsOnlyOpen(id) && r.Overlapped {
		r.Overlapped = false
		return true
	}
	r.Open = slices.DeleteFunc(r.Open, func(open snowflake.ID) bool { return open == id })
	return false
}
