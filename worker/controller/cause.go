package controller

import (
	"errors"
	"hash/maphash"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/discord/rest"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/worker/link"
	"github.com/botnode/botnode/worker/protocol"
)

const (
	// maxSubjects is half of what a copy knows at most, which is about the messages in a journal of the default size.
	maxSubjects = 1 << 14
	// maxReply bounds what is read of a message to find the one that it replies to.
	maxReply = 64 << 10
	// lateFor is how long requests count for an event. A loop that a listener has started names its event for ever.
	lateFor = fsm.InteractionLife * time.Millisecond
)

// subjects finds the positions of the last events by what requests call them: a message by its id, and an interaction
// by its token. Both are kept as hashes.
type subjects struct {
	newer, older map[uint64]uint64
}

var subjectSeed = maphash.MakeSeed()

func (s *subjects) add(e *fsm.Entry, message discord.Snowflake) {
	var name string
	switch e.Type {
	case discord.EventMessageCreate:
		name = message.String()
	case discord.EventInteractionCreate:
		name = jsonscan.String(jsonscan.Get(e.Raw, "token"))
	default:
		return
	}
	if s.newer == nil || len(s.newer) == maxSubjects {
		s.newer, s.older = map[uint64]uint64{}, s.newer
	}
	s.newer[maphash.String(subjectSeed, name)] = e.Pos
}

// find returns 0 for an unknown name.
func (s *subjects) find(name string) (pos uint64) {
	if name == "" {
		return 0
	}
	key := maphash.String(subjectSeed, name)
	return max(s.newer[key], s.older[key])
}

// subjectOf returns the token of the interaction that a request answers, or the id of the message that it replies or
// reacts to; "" for neither.
func subjectOf(r Request) string {
	_, segments := splitPath(r)
	switch {
	case r.Route.OwnToken() && len(segments) > 3:
		return segments[3]
	case strings.HasPrefix(r.Route.Template, "/channels/{id}/messages/{id}/reactions/") && len(segments) > 4:
		return segments[4]
	case r.Route.CreateMessage() && r.GetBody != nil && r.ContentLength <= maxReply:
		body, _ := r.GetBody() // it is in memory
		raw, _ := io.ReadAll(body)
		return strings.Trim(string(jsonscan.Get(jsonscan.Get(raw, "message_reference"), "message_id")), `"`)
	}
	return ""
}

// causeOf returns the position of the event that has caused a request, or 0. The add-on names the event whose listener
// makes it. But a listener may await a later message or a button, and answer that. So the later of the two counts.
func (r *runs) causeOf(request Request) uint64 {
	named, _ := strconv.ParseUint(strings.TrimSuffix(request.Event, link.Late), 10, 64) // 0 without an add-on
	subject := subjectOf(request)
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(named, r.subjects.find(subject))
}

// sendRecorded sends a request, and adds it to the story of its cause.
func (c *Copy) sendRecorded(r Request) (*http.Response, error) {
	if c.runs == nil {
		return c.sendRequest(r)
	}
	o := &observer{copy: c, pos: c.runs.causeOf(r)}
	r.Request = r.WithContext(rest.WithObserver(r.Context(), o))
	res, err := c.sendRequest(r)
	if errors.Is(err, protocol.ErrStopped) {
		c.runs.refusing.Store(true)
	}
	o.finish(r.Method, res)
	return res, err
}

// observer follows what is sent to Discord for one request of a copy.
type observer struct {
	copy *Copy
	pos  uint64 // 0 if no event has caused it

	mu    sync.Mutex // guards ended
	ended []story.Request
}

// Observe implements rest.Observer.
func (o *observer) Observe(r story.Request, waits story.Wait) {
	if waits != "" {
		o.copy.runs.observe(o.pos, r, waits)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = append(o.ended, r)
}

// finish records the requests with the response that the copy gets, which is nil after an error.
func (o *observer) finish(method string, res *http.Response) {
	o.mu.Lock()
	ended := o.ended
	o.mu.Unlock()
	for _, r := range ended {
		if r.Method == method && r.Status >= http.StatusBadRequest && res != nil && res.StatusCode/100 == 2 {
			r.Status, r.Code, r.Remembered = res.StatusCode, 0, true // a repeat, for which the copy gets a success
		}
		if o.copy.runs.observe(o.pos, r, "") {
			continue
		}
		if e := o.copy.host.recent(o.copy.ref.Bot, o.pos); e != nil {
			o.copy.runs.late(e, r)
		} else {
			o.copy.runs.list(story.Event{}, story.Run{End: story.Late, Requests: []story.Request{r}})
		}
	}
}

// recent returns an event that the journal still has, unless it is older than lateFor.
func (h *Host) recent(bot string, pos uint64) (entry *fsm.Entry) {
	oldest := h.o.Backend.Wall().Add(-lateFor).UnixMilli()
	h.o.Backend.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		for e := range b.RetainedFrom(pos) {
			if e.Pos == pos && e.At >= oldest {
				entry = e
			}
			break
		}
	})
	return entry
}
