package status

import (
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/diagnostics/story"
	"github.com/botnode/botnode/shard"
)

// Record implements story.Recorder. It counts the runs of workers, as RunEnded does those of Go handlers.
func (r *Recorder) Record(record *story.Record) {
	e := &record.Event
	if record.Arrival != nil && slices.ContainsFunc(record.Arrival.Skipped, isTooOldForWorker) {
		r.countExpired(e.Bot)
	}
	for i := range record.Runs {
		run := &record.Runs[i]
		if result, counts := workerResult(e, run); counts {
			r.RunEnded(e.Bot, e.CommandOrType(), result, run.Began.Add(run.Took).Sub(e.At))
		}
	}
}

// Unanswered is a story.Recorder that counts a worker's interactions without an answer. Their runs have ended earlier.
type Unanswered struct{ Counts *Recorder }

// Record implements story.Recorder.
func (u Unanswered) Record(record *story.Record) {
	if slices.ContainsFunc(record.Runs, func(run story.Run) bool { return run.End == story.Unanswered }) {
		e := &record.Event
		u.Counts.countFor(e.Bot, e.CommandOrType(), time.Now().Unix(), func(t *runStats) { t.Unanswered++ })
	}
}

// workerResult says how a worker's run has ended, and whether it counts. A worker gets all events of its intents, and
// most of them have no listener. So only interactions always count, and other events if the bot has made a request or
// had an error.
func workerResult(e *story.Event, run *story.Run) (result string, counts bool) {
	if run.Handler != fsm.ConsumerHandler+fsm.WorkerConsumer {
		return "", false
	}
	switch run.End {
	case story.Failed, story.TimedOut, story.DeadLetter:
		return shard.ResultFailed, true
	case story.Stopped: // the event runs again
		return shard.ResultFailed, run.Crash != ""
	case story.Interrupted:
		return shard.ResultFailed, e.Type == discord.EventInteractionCreate || len(run.Requests) > 0
	case story.Done:
		if len(run.Caught) > 0 {
			return shard.ResultFailed, true
		}
		return shard.ResultOK, e.Type == discord.EventInteractionCreate || len(run.Requests) > 0
	}
	return "", false
}

// isTooOldForWorker reports whether an interaction has expired although the worker was up.
func isTooOldForWorker(skip story.Skip) bool {
	return skip.Reason == story.TooOld && skip.Handler == fsm.ConsumerHandler+fsm.WorkerConsumer
}
