package shard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/internal/diagnostics/bundle"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/events/origin"
)

const (
	// recordAfter is how long arrivals and runs are queued. Most runs then share their arrival's record.
	recordAfter = 200 * time.Millisecond
	// maxQueued and maxQueuedBytes bound the buffers that are used again after a burst.
	maxQueued      = 4096
	maxQueuedBytes = 1 << 20
)

// stories makes the records from which `botnode why` tells what became of an event: the event's arrival, and the runs
// of its handlers. Callers only queue an arrival or a run. A separate goroutine reads the payloads and calls
// Options.Stories, which keeps that work off the hot paths.
type stories struct {
	o    *Options
	wake chan struct{} // holds a token once something is queued

	mu     sync.Mutex // guards what follows
	queued storyQueue
	awake  bool // a flush is due

	// These belong to flush.
	spare storyQueue
	index map[storyKey]int // each event's position among the records that are being made
}

// storyQueue is what waits to be recorded.
type storyQueue struct {
	arrivals []arrival
	runs     []queuedRun
	payloads []byte // copies of the payloads of the arrivals that have no journal entry
}

// queuedRun is a run with its entry.
type queuedRun struct {
	entry      *fsm.Entry
	generation uint64
	run        story.Run
	skipped    story.Reason
}

type storyKey struct {
	bot             string
	generation, pos uint64
}

func newStories(o *Options) *stories {
	return &stories{o: o, wake: make(chan struct{}, 1), index: make(map[storyKey]int)}
}

// on reports whether anything is recorded.
func (s *stories) on() bool { return s.o.Stories != nil }

// wakeUp has the queue flushed soon. The caller holds mu.
func (s *stories) wakeUp() {
	if !s.awake {
		s.awake = true
		signal(s.wake)
	}
}

// ran queues the record of a run. If the function still isn't nil, the record is queued only if that function returns
// true. It is called with the queue locked, so nothing else is queued between the check and this record.
func (s *stories) ran(r *queuedRun, still func() bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if still == nil || still() {
		s.queued.runs = append(s.queued.runs, *r)
		s.wakeUp()
	}
}

// keep returns a copy of a payload that lasts until the queue is flushed.
func (q *storyQueue) keep(raw []byte) []byte {
	q.payloads = append(q.payloads, raw...)
	return q.payloads[len(q.payloads)-len(raw):]
}

// emptied returns the queue's buffers without their contents.
func (q *storyQueue) emptied() storyQueue {
	if cap(q.arrivals) > maxQueued || cap(q.runs) > maxQueued || cap(q.payloads) > maxQueuedBytes {
		return storyQueue{}
	}
	clear(q.arrivals)
	clear(q.runs)
	return storyQueue{q.arrivals[:0], q.runs[:0], q.payloads[:0]}
}

// run flushes the queue until ctx ends.
func (s *stories) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		if pause.For(ctx, recordAfter) == nil {
			s.flush()
		}
	}
}

// flush records what is queued, in one record for each event.
func (s *stories) flush() {
	s.mu.Lock()
	q := s.queued
	s.queued = s.spare
	s.awake = false
	s.mu.Unlock()
	records := s.recordsOf(q.arrivals)
	for i := range q.runs {
		records = s.addRun(records, &q.runs[i])
	}
	for i := range records {
		s.o.Stories.Record(&records[i])
	}
	clear(s.index)
	s.spare = q.emptied()
}

// recordsOf makes a record for each queued arrival.
func (s *stories) recordsOf(queued []arrival) []story.Record {
	records := make([]story.Record, len(queued))
	arrivals := make([]story.Arrival, len(queued))
	var skipped []story.Skip
	for i := range queued {
		a := &queued[i]
		r := &records[i]
		r.Event = a.event
		r.Arrival = &arrivals[i]
		content := s.describe(&r.Event, a.raw)
		skipped = a.skipped(skipped)
		arrivals[i] = story.Arrival{
			Wanted: a.wanted, Skipped: skipped, NoContent: a.noIntent && a.event.Guild != 0 && string(content) == `""`,
		}
		if len(a.wanted) > 0 {
			s.index[storyKey{a.event.Bot, a.event.Generation, a.event.Pos}] = i
		}
	}
	return records
}

// describe completes an event from its payload, as the function of the same name does. It also adds a message's text to
// the event if the operator has asked for texts.
func (s *stories) describe(event *story.Event, raw []byte) (content []byte) {
	content = describe(event, raw)
	if !s.o.StoryText {
		return content
	}
	// The bot's direct messages don't name their recipient, so `botnode forget` wouldn't find their text.
	botsDirectMessage := event.Guild == 0 && origin.ByBot(raw)
	if !botsDirectMessage {
		event.Text = jsonscan.String(content)
	}
	return content
}

// addRun adds a run to the record of its event, and makes that record if records doesn't have it.
func (s *stories) addRun(records []story.Record, q *queuedRun) []story.Record {
	key := storyKey{q.entry.Bot, q.generation, q.entry.Pos}
	i, ok := s.index[key]
	if !ok {
		i = len(records)
		s.index[key] = i
		records = append(records, story.Record{Event: eventOf(q.entry, q.generation)})
		s.describe(&records[i].Event, q.entry.Raw)
	}
	r := &records[i]
	if r.Runs == nil {
		r.Runs = make([]story.Run, 0, len(q.entry.Handlers))
	}
	q.run.Err = s.errorText(q.run.Err)
	for j := range q.run.Requests {
		q.run.Requests[j].Err = s.errorText(q.run.Requests[j].Err)
	}
	r.Runs = append(r.Runs, q.run)
	if q.skipped != "" {
		if r.Arrival == nil {
			r.Arrival = new(story.Arrival)
		}
		skip := story.Skip{Handler: q.run.Handler, Reason: q.skipped}
		r.Arrival.Skipped = append(slices.Clip(r.Arrival.Skipped), skip)
	}
	return records
}

// errorText removes the secrets from an error, and shortens it. The token in the URL of an interaction or a webhook is
// known only by its shape.
func (s *stories) errorText(err string) string {
	if err == "" {
		return ""
	}
	return truncate(string(bundle.Redact([]byte(s.o.Hide(err)), nil)), maxErrorText)
}
