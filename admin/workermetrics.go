package admin

// workerMetrics are those of a bot that has a worker.
var workerMetrics = []metric[*Worker]{
	{"worker_up", "1 while a copy of the worker is active, or is being replaced as planned.", gauge, ofBot,
		func(w *Worker, out sample) { out(truth(w.State == WorkerActive || w.State == WorkerReplacing)) }},
	{"worker_copies", "Copies of the worker at a node, by state: offered, starting, ready, active, draining, stopping.",
		gauge, []string{"bot", "node", "state"}, func(w *Worker, out sample) {
			counts := make(map[[2]string]int)
			for _, c := range w.Copies {
				counts[[2]string{c.Node, c.State}]++
			}
			for labels, n := range counts {
				out(float64(n), labels[:]...)
			}
		}},
	{"worker_unfinished_events", "Events that the worker runs, or that wait for it.", gauge, ofBot,
		func(w *Worker, out sample) { out(float64(w.Unfinished)) }},
	{"worker_oldest_unfinished_seconds", "Age of the oldest event that the worker has not finished.", gauge, ofBot,
		func(w *Worker, out sample) { out(float64(w.OldestMS) / 1000) }},
	{"worker_restarts_total", "Restarts of the worker that were asked for.", counter, ofBot,
		func(w *Worker, out sample) { out(float64(w.Version)) }},
	{"worker_crashes_total", "Copies of the worker that have ended unplanned.", counter, ofBot,
		func(w *Worker, out sample) { out(float64(w.Crashes)) }},
	{"worker_lost_events_total", "Events that were dropped because they had waited too long for the worker.",
		counter, ofBot, func(w *Worker, out sample) { out(float64(w.Lost)) }},
	{"worker_stale_interactions_total", "Interactions that the worker was not given, being too old to answer.",
		counter, ofBot, func(w *Worker, out sample) { out(float64(w.Stale)) }},
	{"worker_listener_errors_total", "Listeners of the worker that ended with an error.", counter, ofBot,
		func(w *Worker, out sample) { out(float64(w.Thrown)) }},
	{"worker_late_requests_total", "Requests of the worker for an event that counted as finished already.",
		counter, ofBot, func(w *Worker, out sample) { out(float64(w.Late)) }},
	{"worker_timed_out_events_total", "Events of the worker that were closed after their timeout.", counter, ofBot,
		func(w *Worker, out sample) { out(float64(w.TimedOut)) }},
}
