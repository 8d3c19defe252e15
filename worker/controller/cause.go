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
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/worker/protocol"
)

// An event's story is the record of what became of the event, which operators can look up. This file has the steps of
// Host.Send that find the event which has caused a worker's REST request, and add the request to that event's story.
// An event is identified by its position in the journal, and the position 0 stands for no event.

const (
	// maxSubjects bounds each of the two maps of a subjectIndex. Together they hold about as many messages as a
	// journal of the default size.
	maxSubjects = 1 << 14
	// maxReplyBody is the size of the largest request that is searched for the id of the message which it replies to.
	maxReplyBody = 64 << 10
	// maxCauseAge is the age up to which an event counts as the cause of requests. Without that bound, a loop that a
	// listener has started would add to the story of its event for ever.
	maxCauseAge = fsm.InteractionLife * time.Millisecond
)

// observeForStory finds the event that has caused the request, and begins to collect all that is sent to Discord for
// the request. eventHeader is the value of link.HeaderEvent.
func (x *request) observeForStory(eventHeader string) {
	if x.copy.runs == nil {
		return
	}
	cause := x.copy.runs.causeOf(eventHeader, subjectOf(x.out, x.route))
	x.observer = &storyObserver{runs: x.copy.runs, cause: cause}
	x.out = x.out.WithContext(rest.WithObserver(x.out.Context(), x.observer))
}

// addToStory records the requests that observeForStory has collected. res and err are what the program gets.
func (x *request) addToStory(res *http.Response, err error) {
	if x.observer == nil {
		return
	}
	runs := x.copy.runs
	cause := x.observer.cause
	if errors.Is(err, protocol.ErrStopped) {
		runs.refusedRequest.Store(true)
	}
	for _, sent := range x.withRefusal(x.observer.endedRequests(), res, err) {
		discordRefused := sent.Method == x.out.Method && sent.Status >= http.StatusBadRequest
		if discordRefused && isSuccess(res) {
			// The request was a repeat, for which the program gets a success. The story shows what the program got.
			sent.Status = res.StatusCode
			sent.Code = 0
			sent.Remembered = true
		}
		runs.recordRequest(cause, sent)
	}
}

// recordRequest adds a request that has ended to the story of the event at the position cause. Without such an event,
// only the list of errors gets it.
func (r *runs) recordRequest(cause uint64, sent story.Request) {
	if r.addRequest(cause, sent, "") {
		return
	}
	if e := r.recentEvent(cause); e != nil {
		r.recordLate(e, story.Run{Began: sent.Began, Took: sent.Took, Requests: []story.Request{sent}})
	} else {
		r.keepRefusal(sent)
		r.noteBackgroundRequest(sent)
	}
}

// storyObserver follows all that is sent to Discord for one request of a worker.
type storyObserver struct {
	runs  *runs
	cause uint64 // the position of the event that has caused the request, or 0

	mu    sync.Mutex // guards ended
	ended []story.Request
}

// Observe implements rest.Observer. A request that still waits is shown in the story at once. A request that has ended
// is kept for addToStory, which knows what the program gets.
func (o *storyObserver) Observe(r story.Request, waits story.Wait) {
	if waits != "" {
		o.runs.addRequest(o.cause, r, waits)
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ended = append(o.ended, r)
}

func (o *storyObserver) endedRequests() []story.Request {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.ended
}

// causeOf returns the position of the event that has caused a request, or 0. There are two candidates. eventHeader
// names the event whose listener makes the request. subject (see subjectOf) names the message or interaction that the
// request responds to, which may be a later event that the listener has waited for. The later of the two counts.
func (r *runs) causeOf(eventHeader, subject string) uint64 {
	position, _, _ := strings.Cut(eventHeader, ";")
	named, _ := strconv.ParseUint(position, 10, 64) // 0 without the header
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(named, r.subjects.find(subject))
}

// subjectOf returns a request's subject: the token of the interaction that it answers, or the id of the message that
// it replies or reacts to. It returns "" if the request does none of these.
func subjectOf(req *http.Request, route rest.Route) string {
	_, segments := splitPath(req, route)
	switch {
	case route.OwnToken() && len(segments) > 3:
		return segments[3]
	case strings.HasPrefix(route.Template, "/channels/{id}/messages/{id}/reactions/") && len(segments) > 4:
		return segments[4]
	case route.CreateMessage() && req.GetBody != nil && req.ContentLength <= maxReplyBody:
		body, _ := req.GetBody() // can't fail: the body is in memory
		raw, _ := io.ReadAll(body)
		return strings.Trim(string(jsonscan.Get(jsonscan.Get(raw, "message_reference"), "message_id")), `"`)
	}
	return ""
}

// subjectIndex finds a recent event by its subject, which is a message's id or an interaction's token.
type subjectIndex struct {
	// Both map the hash of a subject to the event's position. When newer is full, it replaces older.
	newer, older map[uint64]uint64
}

var subjectSeed = maphash.MakeSeed()

// add indexes an event if it is an interaction, or the creation of the message with the given id.
func (s *subjectIndex) add(e *fsm.Entry, message discord.Snowflake) {
	var subject string
	switch e.Type {
	case discord.EventMessageCreate:
		subject = message.String()
	case discord.EventInteractionCreate:
		subject = jsonscan.String(jsonscan.Get(e.Raw, "token"))
	default:
		return
	}
	if s.newer == nil || len(s.newer) == maxSubjects {
		s.older = s.newer
		s.newer = map[uint64]uint64{}
	}
	s.newer[maphash.String(subjectSeed, subject)] = e.Pos
}

// find returns the position of the event that has a subject, or 0 if the subject is unknown.
func (s *subjectIndex) find(subject string) (pos uint64) {
	if subject == "" {
		return 0
	}
	key := maphash.String(subjectSeed, subject)
	return max(s.newer[key], s.older[key])
}

// recentEvent returns the event at a position; nil if the journal has dropped it, or it is older than maxCauseAge.
func (h *Host) recentEvent(bot string, pos uint64) (entry *fsm.Entry) {
	oldest := h.o.Backend.Wall().Add(-maxCauseAge).UnixMilli()
	h.o.Backend.View(func(s *fsm.State) {
		b := s.Bot(bot)
		if b == nil {
			return
		}
		for e := range b.RetainedFrom(pos) { // only the first event can have the position
			if e.Pos == pos && e.At >= oldest {
				entry = e
			}
			break
		}
	})
	return entry
}
