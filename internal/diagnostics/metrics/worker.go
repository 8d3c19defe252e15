package metrics

import (
	"strings"

	"github.com/botnode/botnode/admin/api"
)

// workerMetrics are those of a bot that has a worker.
var workerMetrics = []metric[*api.Worker]{
	{"worker_up", "1 while a worker process is active, or is being replaced as planned. " +
		"Absent until a first deploy, and while the bot is stopped.",
		gauge, botLabels, func(w *api.Worker, out sample) {
			if w.State != api.WorkerWaiting && w.State != api.WorkerStopped {
				out(boolValue(w.State == api.WorkerActive || w.State == api.WorkerReplacing))
			}
		}},
	{"worker_stopped", "1 from `botnode stop` until `botnode resume`.", gauge, botLabels,
		func(w *api.Worker, out sample) { out(boolValue(w.State == api.WorkerStopped)) }},
	{"worker_release", "Number of the worker's current release, if one is deployed.", gauge, []string{"bot", "commit"},
		func(w *api.Worker, out sample) {
			if w.Release != nil {
				out(float64(w.Release.Number), strings.ToValidUTF8(w.Release.Commit, ""))
			}
		}},
	{"worker_files_bytes", "Size of the worker's replicated files, if it has any.", gauge, botLabels,
		func(w *api.Worker, out sample) {
			if w.Files != nil {
				out(float64(w.Files.Bytes))
			}
		}},
	{"worker_files_unreplicated", "1 while the newest writes to the paths of --files are on one node only.",
		gauge, botLabels,
		func(w *api.Worker, out sample) { out(boolValue(w.Files != nil && w.Files.Unreplicated != "")) }},
	{"worker_copies",
		"Worker processes by node and state: offered (not started yet), starting, ready, active, draining, stopping.",
		gauge, []string{"bot", "node", "state"}, func(w *api.Worker, out sample) {
			counts := make(map[[2]string]int)
			for _, c := range w.Copies {
				counts[[2]string{c.Node, c.State}]++
			}
			for labels, n := range counts {
				out(float64(n), labels[:]...)
			}
		}},
	{"worker_unfinished_events", "Events that the worker is handling or that are queued for it.", gauge, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.Unfinished)) }},
	{"worker_oldest_unfinished_seconds", "Age of the oldest event that the worker has not finished.", gauge, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.OldestMS) / 1000) }},
	{"worker_backlog_used_ratio", "How full the worker's backlog is, from 0 to 1. At 1 its oldest events are lost.",
		gauge, botLabels, func(w *api.Worker, out sample) { out(w.BacklogUsed) }},
	{"worker_restarts_total", "Requested restarts of the worker.", counter, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.Version)) }},
	{"worker_crashes_total", "Worker processes that exited unexpectedly.", counter, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.Crashes)) }},
	{"worker_lost_events_total", "Events that were dropped because they had waited too long for the worker.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Lost)) }},
	{"worker_stale_interactions_total", "Interactions not sent to the worker because they were too old to answer.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Stale)) }},
	{"worker_deferred_interactions_total", "Interactions that a node deferred because the worker hadn't answered yet.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Deferred)) }},
	{"worker_interrupted_events_total", "Events that the end of a worker's process has cut short for good.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Interrupted)) }},
	{"worker_superseded_events_total", "Events of absences that only updated the worker's cache: see worker_replay.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Superseded)) }},
	{"worker_listener_errors_total", "Errors thrown by the worker's event listeners.", counter, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.Thrown)) }},
	{"worker_late_requests_total",
		"REST requests that the worker made for an event after that event was counted as handled.",
		counter, botLabels, func(w *api.Worker, out sample) { out(float64(w.Late)) }},
	{"worker_timed_out_events_total", "Events that the worker's listeners didn't finish within the timeout.",
		counter, botLabels,
		func(w *api.Worker, out sample) { out(float64(w.TimedOut)) }},
}
