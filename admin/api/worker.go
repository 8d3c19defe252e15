package api

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// The states of a worker.
const (
	WorkerActive    = "active"    // a copy runs the events
	WorkerReplacing = "replacing" // one copy has stopped as planned, and the next isn't active yet
	WorkerStarting  = "starting"  // a copy starts, and none has served just before
	WorkerDown      = "down"      // no copy runs
	WorkerWaiting   = "waiting"   // none has ever run, since nothing is deployed yet
)

// How far the processes of a worker overlap at a deploy.
const (
	OverlapFull  = "full"  // the new one serves while the old one finishes its events
	OverlapStart = "start" // only older nodes: the new one starts beside the old one, and serves when that has exited
	OverlapNone  = "none"  // the old one exits before the new one starts
)

// The steps in which a worker's process is replaced.
const (
	StepWaiting  = "waiting"  // the old one serves as usual until a quiet moment
	StepDraining = "draining" // it finishes its events
	StepStarting = "starting" // no process serves, and the new one hasn't logged in
	StepLoading  = "loading"  // it has logged in, and events wait until it has loaded
)

// MaxQuietWait is the longest wait for a quiet moment that can be asked for.
const MaxQuietWait = 24 * time.Hour

// RestartStep says how far the replacement of a worker's process has got.
type RestartStep struct {
	Step string `json:"step"` // waiting, draining, starting, loading
	// While it is waiting, For says for people what is in use, and LeftMS how long it still waits at most.
	For    string `json:"for,omitempty"`
	LeftMS int64  `json:"left_ms,omitempty"`
}

// Worker is the program that the cluster runs for a bot, and the answer to GET /v1/worker.
type Worker struct {
	Bot   string `json:"bot"`
	State string `json:"state"` // active, replacing, starting, down, waiting
	// Node and Where are those of the active copy, or "".
	Node  string `json:"node"`
	Where string `json:"where"`
	// Copies are the runs of the program, and the supervisors' offers of one.
	Copies []WorkerCopy `json:"copies"`
	// Intents is the bit set that the program asks for.
	Intents uint64 `json:"intents"`
	// Overlap says how the copy that serves or stops is replaced, and OverlapWhy says why. Both are "" without one.
	Overlap    string `json:"overlap,omitempty"` // full, start, none
	OverlapWhy string `json:"overlap_why,omitempty"`
	// Handover names a timer or a port that the active copy gives up when its successor starts, or is "".
	Handover string `json:"handover,omitempty"`
	// Restart is nil unless a restart waits for a quiet moment, or users wait for the next process.
	Restart *RestartStep `json:"restart,omitempty"`

	// Release is what new copies run; nil for the code in the nodes' own folders. NextRelease is being installed.
	// RolledBack is the release of the last deploy, if that was rolled back by itself.
	Release     *WorkerRelease `json:"release,omitempty"`
	NextRelease *WorkerRelease `json:"next_release,omitempty"`
	RolledBack  *WorkerRelease `json:"rolled_back,omitempty"`
	// Files is nil if the cluster has none of the worker's.
	Files *WorkerFiles `json:"files,omitempty"`
	// Folders has an item for each living node with the worker's command.
	Folders []WorkerFolder `json:"folders,omitempty"`

	// Version counts the restarts that were asked for. One has succeeded when Started reaches its version, and else
	// has failed when Failed does.
	Version uint64 `json:"version"`
	Started uint64 `json:"started"`
	Failed  uint64 `json:"failed"`
	// Crashes counts the copies that have ended unplanned, and RecentCrashes those that the answering node has seen
	// in the last five minutes, and since the last restart. Why says where and how the last one ended.
	Crashes       uint64 `json:"crashes"`
	RecentCrashes int    `json:"recent_crashes"`
	Why           string `json:"why"`

	// Unfinished counts the events that run or wait, and OldestMS is the age of the oldest. WaitingMS is the age of
	// the oldest that no copy has been given.
	Unfinished uint64 `json:"unfinished"`
	OldestMS   int64  `json:"oldest_ms"`
	WaitingMS  int64  `json:"waiting_ms"`

	Lost     uint64 `json:"lost"`      // events that were dropped, having waited too long
	Stale    uint64 `json:"stale"`     // interactions that were left out, being too old to answer
	Thrown   uint64 `json:"thrown"`    // listeners that ended with an error
	Late     uint64 `json:"late"`      // requests for an event that was finished already
	TimedOut uint64 `json:"timed_out"` // events that were closed after their timeout
	Deferred uint64 `json:"deferred"`  // interactions that a node has deferred
}

// WorkerCopy is one run of a worker's program.
type WorkerCopy struct {
	ID    string `json:"id"`
	Node  string `json:"node"`  // the node that serves it
	Where string `json:"where"` // names its supervisor
	State string `json:"state"` // offered, starting, ready, active, draining, stopping
	// Standby is set while the copy waits to take over from one that fails.
	Standby bool `json:"standby,omitempty"`
	// Crashed is set while a copy is stopping that wasn't meant to.
	Crashed bool `json:"crashed,omitempty"`
	// Lingers says what a draining copy stays for, or is "".
	Lingers string `json:"lingers,omitempty"`
	// Release and Commit name the code of a copy that has been started. Release is 0 for its node's own.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	// Obstacle is why an offered copy can't start, such as WorkerLacksPath, or "". ObstacleWhy says it for people.
	Obstacle    string `json:"obstacle,omitempty"`
	ObstacleWhy string `json:"obstacle_why,omitempty"`

	// The rest is what the add-on has seen that a second process wouldn't share, or would repeat: the first of each
	// kind, or "".

	// StateFile is a file that the program has read, and then written.
	StateFile string `json:"state_file,omitempty"`
	// Cache is a package that keeps a database in memory.
	Cache string `json:"cache,omitempty"`
	// Database is one that the copy has opened as a standby.
	Database string `json:"database,omitempty"`
	// Job is a periodic job or a port, in words that continue "the program ...".
	Job string `json:"job,omitempty"`
}

// WorkerRestart is the answer to POST /v1/worker/restart.
type WorkerRestart struct {
	Version uint64 `json:"version"` // see Worker.Version
}

// Worker returns the client of the bot's worker.
func (c *Client) Worker() WorkerClient { return WorkerClient{c} }

// WorkerClient calls the routes of a bot's worker.
type WorkerClient struct{ c *Client }

// Status describes the worker. The error is ErrNotFound if the bot has none.
func (w WorkerClient) Status(ctx context.Context) (out Worker, err error) {
	return out, w.c.get(ctx, "/worker", nil, &out)
}

// Restart asks for a new copy of the worker, at a quiet moment. It returns at once; Status shows the outcome.
func (w WorkerClient) Restart(ctx context.Context) (out WorkerRestart, err error) {
	return out, w.c.post(ctx, "/worker/restart", struct{}{}, &out)
}

// RestartWithin is Restart with another bound on the wait for a quiet moment. With 0 the restart doesn't wait.
func (w WorkerClient) RestartWithin(ctx context.Context, wait time.Duration) (out WorkerRestart, err error) {
	return out, w.c.post(ctx, "/worker/restart", wire.RestartRequest{WaitMS: new(wait.Milliseconds())}, &out)
}

// EndLingering ends the replaced copies that stay for their conversations. It doesn't wait for that.
func (w WorkerClient) EndLingering(ctx context.Context) error {
	return w.c.command(ctx, http.MethodDelete, "/worker/lingering", nil)
}

// Remove forgets a worker that nothing runs any more, and the events that wait for it.
func (w WorkerClient) Remove(ctx context.Context) error {
	return w.c.command(ctx, http.MethodDelete, "/worker", nil)
}
