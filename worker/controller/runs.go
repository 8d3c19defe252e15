package controller

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/botnode/botnode/cache"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/errpattern"
	"github.com/botnode/botnode/internal/origin"
	"github.com/botnode/botnode/internal/story"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

const (
	// slowAfter is when a run is recorded though it hasn't ended, and how often again if it has changed.
	slowAfter = time.Second
	// maxError bounds the bytes of a listener's error. The add-ons send less.
	maxError = 2000
)

// runs records the stories of the events that a copy runs. Its methods are safe for concurrent use, may be called under
// Host.mu, and accept a nil receiver, which records nothing.
type runs struct {
	recorder   story.Recorder
	errors     story.Recorder // may be nil
	bot        string
	handler    string
	generation uint64
	release    uint64
	commit     string
	refusing   atomic.Bool // the copy stops, and the node has refused one of its requests

	mu       sync.Mutex      // guards what follows, and the runs
	running  map[uint64]*run // by position
	subjects subjects
	looked   time.Time // when recordSlow last did its work
	// noContent says that the copy hasn't asked for the intent MESSAGE_CONTENT. self is the bot's user.
	noContent bool
	self      discord.Snowflake
	exit      exit
}

// run is an event from its delivery until the copy reports it as finished.
type run struct {
	story.Run
	event    story.Event
	requests story.Requests
	recorded bool           // it is on record as it is now
	arrival  *story.Arrival // set if the copy got a message without its text
}

// newRuns returns nil if the host records no stories.
func (h *Host) newRuns(ref fsm.ConsumerRef, release uint64) *runs {
	if h.o.Stories == nil {
		return nil
	}
	r := &runs{
		recorder: h.o.Stories, errors: h.o.Errors, bot: ref.Bot, handler: fsm.ConsumerHandler + ref.Consumer,
		running: map[uint64]*run{},
	}
	h.o.Backend.View(func(s *fsm.State) {
		r.generation, r.release = s.Generation, release // a restore ends all copies
		if b := s.Bot(ref.Bot); b != nil {
			deployed, _ := b.Releases.Get(release)
			r.commit = deployed.Commit
		}
	})
	return r
}

// identify notes what the copy has asked for.
func (r *runs) identify(intents discord.Intents, guilds *cache.Cache) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noContent, r.self = !intents.Has(discord.IntentMessageContent), guilds.SelfID()
}

// tooOld records that the copy doesn't get an interaction, which can't be answered any more.
func (r *runs) tooOld(e *fsm.Entry, workerDown bool) {
	if r == nil {
		return
	}
	reason := story.TooOld
	if workerDown {
		reason = story.WorkerDown
	}
	arrival := &story.Arrival{Skipped: []story.Skip{{Handler: r.handler, Reason: reason}}}
	r.recorder.Record(&story.Record{Event: shard.StoryEvent(e, r.generation), Arrival: arrival})
}

// begin starts the run of an event that was running in so many crashes.
func (r *runs) begin(e *fsm.Entry, deaths uint32) {
	if r == nil {
		return
	}
	x := &run{event: shard.StoryEvent(e, r.generation)}
	x.Handler = r.handler
	x.Attempt = int(deaths) + 1
	x.Began = time.Now()
	x.Release = r.release
	x.Commit = r.commit
	r.mu.Lock()
	defer r.mu.Unlock()
	hasText := e.Type == discord.EventMessageCreate || e.Type == discord.EventMessageUpdate
	if r.noContent && hasText && e.Guild != 0 && !origin.ShowsContent(e.Raw, r.self) {
		x.arrival = &story.Arrival{NoContent: true}
	}
	r.running[e.Pos] = x
	r.subjects.add(e, x.event.Message)
}

// done records a finished event. If timeout isn't 0, one that took as long has timed out.
func (r *runs) done(pos uint64, timeout time.Duration) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.running[pos]
	if x == nil {
		return
	}
	end := story.Done
	switch {
	case x.Err != "":
		end = story.Failed
	case timeout > 0 && time.Since(x.Began) >= timeout:
		end = story.TimedOut
	}
	x.Final = end != story.Done // a worker's events aren't retried
	r.record(x, end, time.Now())
}

// stop records the events that were unfinished when the copy stopped.
func (r *runs) stop(at time.Time, a protocol.Exited) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if a.Why != "" && !a.Blameless {
		r.noteCrash(a)
	}
	ended := "the worker's process ended: " + withoutOutput(cmp.Or(a.Why, "botnode stopped or replaced it"))
	for pos, x := range r.running {
		end := story.Stopped
		switch {
		case x.Attempt > fsm.AloneAfter && slices.Contains(a.Suspects, pos):
			end = story.DeadLetter
		case (x.Err != "" || x.Crash != "") && slices.Contains(a.Last, pos):
			end = story.Failed
		}
		x.Final = end != story.Stopped
		if x.Err == "" {
			x.Err = ended
		} else if end != story.Failed {
			x.Err += "; " + ended
		}
		r.record(x, end, at)
	}
}

// withoutOutput keeps a process's last lines out of an event's story: they may be about other events and other users.
func withoutOutput(why string) string {
	return errpattern.WithoutOutput(why, "(for the worker's last output, see `botnode worker status` or the log)")
}

// recordSlow records the runs that take long. It is cheap to call often.
func (r *runs) recordSlow() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.looked) < slowAfter {
		return
	}
	r.looked = now
	for _, x := range r.running {
		if !x.recorded && now.Sub(x.Began) >= slowAfter {
			r.record(x, story.Running, now)
		}
	}
}

// record records a run as it is at a time. The lock is held.
func (r *runs) record(x *run, end story.End, at time.Time) {
	out := x.Run
	out.End, out.Took = end, at.Sub(x.Began)
	waits := x.requests.CopyTo(&out)
	if end == story.Running {
		out.WaitsFor = waits
		x.recorded = true
	} else {
		delete(r.running, x.event.Pos)
		// A request that is still under way is recorded as late, when it ends.
		out.Requests = slices.DeleteFunc(out.Requests, func(q story.Request) bool {
			return q.Status == 0 && q.Err == ""
		})
	}
	r.recorder.Record(&story.Record{Event: x.event, Arrival: x.arrival, Runs: []story.Run{out}})
}

// observe adds a request to an event's run. It reports false if the event isn't running.
func (r *runs) observe(pos uint64, request story.Request, waits story.Wait) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.running[pos]
	if x != nil {
		x.requests.Observe(request, waits)
		x.recorded = false
	}
	return x != nil
}

// late records a request for an event whose run has ended.
func (r *runs) late(e *fsm.Entry, request story.Request) {
	r.recorder.Record(&story.Record{Event: shard.StoryEvent(e, r.generation), Runs: []story.Run{{
		Handler: r.handler, Began: request.Began, Took: request.Took, End: story.Late,
		Requests: []story.Request{request}, Release: r.release, Commit: r.commit,
	}}})
}
