package api

import "context"

// DefaultNotice is what a command is answered with while the bot is stopped, unless the stop has words of its own.
const DefaultNotice = "The bot is stopped for now. Please try again later."

// StopOptions is the body of POST /v1/worker/stop.
type StopOptions struct {
	// Notice is the private answer to each command, of at most 2,000 bytes; "" for DefaultNotice.
	Notice string `json:"notice,omitempty"`
	// DropEvents has the events that wait for the worker given up when it resumes.
	DropEvents bool `json:"drop_events,omitempty"`
}

// WorkerStop describes the stop of a worker.
type WorkerStop struct {
	SinceMS int64  `json:"since_ms"` // Unix milliseconds
	By      string `json:"by"`       // the name of the admin token, or ""
	// Ending is set until the worker's last process has ended, and its replicated files are committed.
	Ending bool `json:"ending"`

	// Notice is the answer to commands, and Notices counts the commands that have come during the stop.
	Notice  string `json:"notice"`
	Notices uint64 `json:"notices"`

	// DropsEvents means that the worker won't get the events that come during the stop. Otherwise the newest of them
	// are kept, up to LimitBytes or LimitMS. QueueBytes is their size now, and Lost counts those that didn't fit.
	DropsEvents bool   `json:"drops_events"`
	QueueBytes  int64  `json:"queue_bytes"`
	LimitBytes  int64  `json:"limit_bytes"`
	LimitMS     int64  `json:"limit_ms"`
	Lost        uint64 `json:"lost"`
}

// Stop ends the worker in order, and keeps it stopped until Resume. If the worker is stopped already, the options
// replace the earlier ones. Stop returns at once, with the present Worker.Version; Status shows the progress.
func (w WorkerClient) Stop(ctx context.Context, o StopOptions) (out WorkerRestart, err error) {
	return out, w.c.post(ctx, "/worker/stop", o, &out)
}

// Resume starts a stopped worker again. It returns at once; Status shows the outcome, as that of a restart. The
// Version is 0 if the worker wasn't stopped.
func (w WorkerClient) Resume(ctx context.Context) (out WorkerRestart, err error) {
	return out, w.c.post(ctx, "/worker/resume", struct{}{}, &out)
}
