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
	"github.com/botnode/botnode/internal/diagnostics/errpattern"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/internal/events/origin"
	"github.com/botnode/botnode/shard"
	"github.com/botnode/botnode/worker/protocol"
)

const (
	// slowAfter is the age at which a run is recorded although it hasn't ended. If such a run changes, it is recorded
	// again, at most this often.
	slowAfter = time.Second
	// maxError bounds the bytes that are recorded of a listener's error. The add-ons send less than this.
	maxError = 2000
)

// runs records what one copy (a running instance of a worker) does with its events. Each event that the copy handles
// is a run in that event's story, which is the record that operators can look up.
//
// Its methods are safe for concurrent use, and may be called under Host.mu. A nil *runs records nothing, but the
// methods for requests (causeOf, addRequest, recordLate, addToErrorList) must not be called on it.
type runs struct {
	recorder story.Recorder
	errors   story.Recorder // takes the errors that belong in no story; may be nil
	// hide is Options.Hide, and may be nil.
	hide func(string) string
	// recentEvent finds a finished event of the bot by its position, as Host.recentEvent does.
	recentEvent func(pos uint64) *fsm.Entry

	// These fields are the same in all records of the copy.
	bot        string
	handler    string // the name under which the copy appears in stories
	generation uint64 // of the cluster's state. It changes only with a restore, which ends all copies
	release    uint64 // the number of the deployed version of the worker's code, or 0
	gitCommit  string // of that release
	part       string // the shards of the copy's part, or ""

	// refusedRequest means that the node has refused one of the copy's requests because the copy is stopping.
	refusedRequest atomic.Bool
	// lacksAddon is story.Run.NoAddon. It is known from the copy's first event on.
	lacksAddon atomic.Bool

	mu            sync.Mutex      // guards the fields below, and each run
	running       map[uint64]*run // by the event's position in the journal
	subjects      subjectIndex
	slowCheckedAt time.Time // when recordSlow last looked for slow runs
	// lacksContentIntent means that the copy hasn't asked for the intent MESSAGE_CONTENT.
	lacksContentIntent bool
	botUser            discord.Snowflake
	exit               exitCause
	lateErrors         []lateError // those of the last lateRepeatWindow
	survived           survivedErrors
	refusals           []*story.Request // see refusalWait
	// lastRefusal is the last request for an unknown event that the node has refused; zero if there is none.
	lastRefusal story.Request
}

// run is one event, from its delivery to the copy until the copy reports it as finished.
type run struct {
	story.Run
	event    story.Event
	requests story.Requests
	recorded bool           // the run has been recorded as slow, and hasn't changed since
	arrival  *story.Arrival // set if the event is a message that the copy got without its text
	// errorTexts has the texts of the run's first errors, thrown or caught.
	errorTexts []string
}

// newRuns returns the runs of a new copy, or nil if the host records no stories.
func (h *Host) newRuns(ref fsm.ConsumerRef, release uint64) *runs {
	if h.o.Stories == nil {
		return nil
	}
	r := &runs{
		recorder: h.o.Stories, errors: h.o.Errors, bot: ref.Bot, handler: fsm.HandlerOf(ref.Consumer),
		hide: h.o.Hide, running: map[uint64]*run{},
	}
	r.recentEvent = func(pos uint64) *fsm.Entry { return h.recentEvent(ref.Bot, pos) }
	h.o.Backend.View(func(s *fsm.State) {
		r.generation = s.Generation
		r.release = release
		if b := s.Bot(ref.Bot); b != nil {
			deployed, _ := b.Releases.Get(release)
			r.gitCommit = deployed.Commit
		}
	})
	return r
}

// noteIdentify notes the copy's intents and the bot's user. From these, the method begin can tell whether the copy gets
// a message's text.
func (r *runs) noteIdentify(intents discord.Intents, guilds *cache.Cache) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lacksContentIntent = !intents.Has(discord.IntentMessageContent)
	r.botUser = guilds.SelfID()
}

// recordSkip records that no listener is called for an event.
func (r *runs) recordSkip(e *fsm.Entry, reason story.Reason) {
	if r == nil {
		return
	}
	arrival := &story.Arrival{Skipped: []story.Skip{{Handler: r.handler, Reason: reason}}}
	r.recorder.Record(&story.Record{Event: shard.StoryEvent(e, r.generation), Arrival: arrival})
}

// begin starts the run of an event. crashes is how often a copy has crashed while this event was running.
func (r *runs) begin(e *fsm.Entry, crashes uint32, lacksAddon bool) {
	if r == nil {
		return
	}
	r.lacksAddon.Store(lacksAddon)
	x := &run{event: shard.StoryEvent(e, r.generation)}
	x.Handler = r.handler
	x.Attempt = int(crashes) + 1
	x.Began = time.Now()
	x.Release = r.release
	x.Commit = r.gitCommit
	x.Part = r.part
	x.NoAddon = lacksAddon
	r.mu.Lock()
	defer r.mu.Unlock()
	isMessage := e.Type == discord.EventMessageCreate || e.Type == discord.EventMessageUpdate
	isGuildMessage := isMessage && e.Guild != 0
	if r.lacksContentIntent && isGuildMessage && !origin.ShowsContent(e.Raw, r.botUser) {
		x.arrival = &story.Arrival{NoContent: true}
	}
	r.running[e.Pos] = x
	r.subjects.add(e, x.event.Message)
}

// done records that the copy has finished an event. If timeout isn't 0, the add-on may have given up on the event after
// that time, so a run that has lasted as long is recorded as timed out.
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
	r.survived.addRun(x)
	x.Final = end != story.Done // a worker's event isn't run again after a failure
	r.record(x, end, time.Now())
}

// stop records the runs that were unfinished when the copy's processes ended. at is when the copy began to stop.
func (r *runs) stop(at time.Time, a protocol.Exited) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isCrash := a.Why != "" && !a.Blameless && !a.WasRemoved // the end wasn't planned, and the program may be the cause
	// listed stands for the end of the process in the list of errors. culprit is the run that has caused the crash.
	var listed story.Run
	var culprit *run
	if isCrash {
		listed, culprit = r.noteCrash(a)
	}
	ended := "the worker's process ended: " + withoutOutput(cmp.Or(a.Why, "botnode stopped or replaced it"))
	for pos, x := range r.running {
		if x == culprit {
			continue
		}
		run := r.recordUnfinished(x, a, ended, at)
		if slices.Contains(a.Interrupted, pos) && !a.WasRemoved { // the cluster lists those of a removed copy
			listed.Interrupted = append(listed.Interrupted, story.Record{Event: x.event, Runs: []story.Run{run}})
		}
	}
	switch {
	case culprit != nil:
		culprit.Interrupted = listed.Interrupted
		r.recordUnfinished(culprit, a, ended, at)
	case isCrash:
		r.addToErrorList(r.exit.event, listed)
	case len(listed.Interrupted) > 0:
		listed.Err = ended
		r.addToErrorList(story.Event{}, listed)
	}
}

// recordUnfinished records a run that was unfinished when the copy ended, and returns it as recorded. ended says for
// people why the copy has ended. r.mu is held.
func (r *runs) recordUnfinished(x *run, a protocol.Exited, ended string, at time.Time) story.Run {
	pos := x.event.Pos
	// Suspects are the events that this crash counts against. After AloneAfter crashes an event runs alone, and if the
	// program crashes even then, the event is given up.
	crashedTooOften := x.Attempt > fsm.AloneAfter && slices.Contains(a.Suspects, pos)
	hasFailed := x.Err != "" || x.Crash != ""
	end := story.Stopped // the event runs again in the next copy, or was only waiting for a user
	switch {
	case crashedTooOften:
		end = story.DeadLetter
	case hasFailed && slices.Contains(a.Last, pos): // Last has the events that don't run again
		end = story.Failed
	case slices.Contains(a.Interrupted, pos):
		end = story.Interrupted
	}
	x.Final = end != story.Stopped
	if x.Err == "" {
		x.Err = ended
	} else if end != story.Failed {
		x.Err += "; " + ended
	}
	return r.record(x, end, at)
}

// withoutOutput removes a process's last lines of output from the text that says why it has ended. Those lines may be
// about other events and other users, so they don't belong in an event's story.
func withoutOutput(why string) string {
	return errpattern.WithoutOutput(why, "(for the worker's last output, see `botnode worker status` or the log)")
}

// recordSlow records the runs that have lasted for slowAfter and are still going on. It is cheap to call often, since
// it looks at the runs only once in that time.
func (r *runs) recordSlow() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.slowCheckedAt) < slowAfter {
		return
	}
	r.slowCheckedAt = now
	for _, x := range r.running {
		if !x.recorded && now.Sub(x.Began) >= slowAfter {
			r.record(x, story.Running, now)
		}
	}
}

// record adds a run to its event's story, as the run is at the time at. Unless end is story.Running, the run is over,
// and is forgotten. It returns the run as recorded. r.mu is held.
func (r *runs) record(x *run, end story.End, at time.Time) story.Run {
	out := x.Run
	out.End = end
	out.Took = at.Sub(x.Began)
	waits := x.requests.CopyTo(&out)
	if end == story.Running {
		out.WaitsFor = waits
		x.recorded = true
	} else {
		delete(r.running, x.event.Pos)
		// A request that is still under way is left out. It gets a record of its own when it ends.
		out.Requests = slices.DeleteFunc(out.Requests, func(q story.Request) bool {
			return q.Status == 0 && q.Err == ""
		})
	}
	r.recorder.Record(&story.Record{Event: x.event, Arrival: x.arrival, Runs: []story.Run{out}})
	return out
}

// addRequest adds a REST request to the run of the event at pos, or updates it there. waits is what the request is
// waiting for, and empty if it has ended. addRequest reports false if the event isn't running.
func (r *runs) addRequest(pos uint64, request story.Request, waits story.Wait) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.running[pos]
	if x != nil {
		x.requests.Observe(request, waits)
		x.recorded = false
	}
	return x != nil
}

// recordLate adds a REST request or a caught error to the story of an event whose run has already ended.
func (r *runs) recordLate(e *fsm.Entry, late story.Run) {
	late.Handler = r.handler
	late.End = story.Late
	late.Release = r.release
	late.Commit = r.gitCommit
	late.Part = r.part
	late.NoAddon = r.lacksAddon.Load()
	r.recorder.Record(&story.Record{Event: shard.StoryEvent(e, r.generation), Runs: []story.Run{late}})
}
