package api

import (
	"context"
	"net/http"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// The states of a worker. A copy is one process of the worker's program.
const (
	WorkerActive    = "active"    // a copy runs the events
	WorkerReplacing = "replacing" // one copy has stopped as planned, and the next isn't active yet
	WorkerStarting  = "starting"  // a copy is starting, and it doesn't directly replace another
	WorkerDown      = "down"      // no copy runs
	WorkerWaiting   = "waiting"   // no copy has ever run, because nothing is deployed yet
	WorkerStopped   = "stopped"   // an operator has stopped the worker; its last copy may still be ending
)

// How far the processes of a worker overlap at a deploy.
const (
	OverlapFull = "full" // the new process serves while the old process finishes its events
	// OverlapStart means that the new process starts beside the old process, and serves when the old process has
	// exited. It occurs only for a process that a version before 0.5 has recorded so.
	OverlapStart = "start"
	OverlapNone  = "none" // the old process exits before the new process starts
)

// The steps in which a worker's process is replaced.
const (
	StepWaiting  = "waiting"  // the old process serves as usual until a quiet moment
	StepDraining = "draining" // the old process finishes its events
	StepStarting = "starting" // no process serves, and the new process hasn't logged in
	StepLoading  = "loading"  // the new process has logged in, and commands wait until it has loaded
	// In these two steps the worker is stopped for a command, which runs on the node that RestartStep.For names.
	StepMigrating = "migrating" // the migration of a deploy
	StepExec      = "exec"      // `botnode exec --stop`
	// These two occur only if the worker has parts.
	StepCanary  = "canary"  // one part runs the new release, and the other parts wait for the verdict
	StepRolling = "rolling" // some parts have yet to be started or restarted
)

// MaxQuietWait is the longest wait for a quiet moment that can be asked for.
const MaxQuietWait = 24 * time.Hour

// RestartStep says how far the replacement of a worker's process has got.
type RestartStep struct {
	Step string `json:"step"` // waiting, draining, migrating, exec, starting, loading, canary, rolling
	// For and LeftMS are set in StepWaiting. For describes, for people, what is still in use, such as an open menu.
	// LeftMS is the longest that the restart will still wait.
	For    string `json:"for,omitempty"`
	LeftMS int64  `json:"left_ms,omitempty"`
	// If the worker has parts, Parts counts them, and Done counts those that serve and need no restart. Part is the
	// name of the part that the step is about, and "" for a manager.
	Part  string `json:"part,omitempty"`
	Done  int    `json:"done,omitempty"`
	Parts int    `json:"parts,omitempty"`
}

// Worker is the program that the cluster runs for a bot, and the answer to GET /v1/worker.
type Worker struct {
	Bot   string `json:"bot"`
	State string `json:"state"` // active, replacing, starting, down, waiting, stopped
	// Node and Where say where the active copy runs, as in WorkerCopy. Both are "" if no copy is active.
	Node  string `json:"node"`
	Where string `json:"where"`
	// Home says where the worker should run.
	Home WorkerHome `json:"home,omitzero"`
	// Copies lists the program's processes. It also has an item in the state "offered" for each supervisor that offers
	// to start a process.
	Copies []WorkerCopy `json:"copies"`
	// Parts lists the processes that each have some of the program's shards, and is empty for a program with one
	// process. State is then the worst of their states. Unserved names the shards without an active process, as in "2-3
	// of 4".
	Parts    []WorkerPart `json:"parts,omitempty"`
	Unserved string       `json:"unserved,omitempty"`
	// NotSpread says why all parts run on one node although the setting worker_parts is set, or is "".
	NotSpread string `json:"not_spread,omitempty"`
	// ManagerShardsTold is the WorkerUsage.ShardsTold of the active process that has started the parts, or 0. A manager
	// with `totalShards: 'auto'` asks at each start, and gets the bot's number of shards.
	ManagerShardsTold int `json:"manager_shards_told,omitempty"`
	// Intents is the bit set that the program asks for.
	Intents uint64 `json:"intents"`
	// Overlap says how the current copy will be replaced, or is being replaced, and OverlapWhy says why. Both are "" if
	// no copy is serving or stopping.
	Overlap    string `json:"overlap,omitempty"` // full, start, none
	OverlapWhy string `json:"overlap_why,omitempty"`
	// OverlapUnsafe is set if there is a sign that the program loses data when two of its processes overlap. The text
	// completes the sentence "the program ...".
	OverlapUnsafe string `json:"overlap_unsafe,omitempty"`
	// BeforeFirstLogin means that no process has logged in yet, so that no events are kept for the worker.
	BeforeFirstLogin bool `json:"before_first_login,omitempty"`
	// NoReplay means that worker_replay is none, so a new process gets no event from before its login.
	NoReplay bool `json:"no_replay,omitempty"`
	// ReplaysAll means that worker_replay is all, so a new process gets every event from before its login.
	ReplaysAll bool `json:"replays_all,omitempty"`
	// Handover names a timer or a port that the active copy gives up when its successor starts, or is "".
	Handover string `json:"handover,omitempty"`
	// Restart says how far a restart has got. It is nil unless a restart is waiting for a quiet moment, or users are
	// waiting for the next process.
	Restart *RestartStep `json:"restart,omitempty"`
	// MaxMemoryBytes is the setting worker_max_memory, and NextRestartMS the next time of worker_restart_at, in Unix
	// milliseconds. LastAutoRestart is the last restart that one of them has caused, or nil.
	MaxMemoryBytes  int64        `json:"max_memory_bytes,omitempty"`
	NextRestartMS   int64        `json:"next_restart_ms,omitempty"`
	LastAutoRestart *AutoRestart `json:"last_auto_restart,omitempty"`
	// Stop is nil unless the worker is stopped. SinceResumeMS is the time since its last stop has ended, or 0.
	Stop          *WorkerStop `json:"stop,omitempty"`
	SinceResumeMS int64       `json:"since_resume_ms,omitempty"`

	// Release is the release that new copies run, or nil if they run the code in the nodes' own folders. NextRelease is
	// the release that is being installed. RolledBack is the release of the last deploy, if the cluster has rolled that
	// deploy back automatically.
	Release     *WorkerRelease `json:"release,omitempty"`
	NextRelease *WorkerRelease `json:"next_release,omitempty"`
	RolledBack  *WorkerRelease `json:"rolled_back,omitempty"`
	// NoFallback is as in ReleaseList.
	NoFallback string `json:"no_fallback,omitempty"`
	// Files is nil if the cluster has no replicated files of the worker.
	Files *WorkerFiles `json:"files,omitempty"`
	// Folders has an item for each living node with the worker's command.
	Folders []WorkerFolder `json:"folders,omitempty"`

	// Version counts the restarts that were asked for, so each restart has a version. A restart has succeeded when
	// Started reaches its version. It has failed when Failed reaches its version and Started hasn't.
	Version uint64 `json:"version"`
	Started uint64 `json:"started"`
	Failed  uint64 `json:"failed"`
	// LostProcesses counts the copies that were lost with their node or supervisor, and Crashes the others that have
	// ended unplanned. RecentCrashes counts only the crashes that the answering node has seen within the last five
	// minutes and after the last restart. Why says where and how the last crash or loss happened.
	LostProcesses uint64 `json:"lost_processes,omitempty"`
	WhyIsLoss     bool   `json:"why_is_loss,omitempty"`
	Crashes       uint64 `json:"crashes"`
	RecentCrashes int    `json:"recent_crashes"`
	Why           string `json:"why"`

	// Unfinished counts the events that are running or waiting, and OldestMS is the age of the oldest of them.
	// WaitingMS is the age of the oldest event that hasn't been given to any copy yet, or that waits for a rerun.
	Unfinished uint64 `json:"unfinished"`
	OldestMS   int64  `json:"oldest_ms"`
	WaitingMS  int64  `json:"waiting_ms"`
	// BacklogBytes is an upper bound of the size of the events that wait for the worker. BacklogUsed says how much
	// of the limits catch_up_bytes and catch_up_time they use, from 0 to 1. At 1 the oldest are dropped.
	BacklogBytes int64   `json:"backlog_bytes,omitempty"`
	BacklogUsed  float64 `json:"backlog_used,omitempty"`

	Lost     uint64 `json:"lost"`      // events that were dropped, having waited too long
	Stale    uint64 `json:"stale"`     // interactions that were left out, being too old to answer
	Thrown   uint64 `json:"thrown"`    // listeners that ended with an error
	Late     uint64 `json:"late"`      // requests for an event that was finished already
	TimedOut uint64 `json:"timed_out"` // events that were closed after their timeout
	Deferred uint64 `json:"deferred"`  // interactions that a node has deferred
	// Interrupted counts the events that the end of a process has cut short, and that didn't run again. After the loss
	// of a node it counts all events that may have been running there.
	Interrupted uint64 `json:"interrupted"`
	// Superseded counts the events that came while the worker was away, and that only updated its cache: see the
	// setting worker_replay.
	Superseded uint64 `json:"superseded"`
}

// AutoRestart is a restart of a worker that a setting has caused.
type AutoRestart struct {
	AtMS int64  `json:"at_ms"` // when it was asked for, in Unix milliseconds
	Key  string `json:"key"`   // worker_max_memory, worker_restart_at
	Why  string `json:"why"`   // for people
	// InARow counts the restarts for memory that have each come within five minutes of a start, with the current
	// release and the present limit.
	InARow uint64 `json:"in_a_row,omitempty"`
}

// LastUnplannedEnd returns Why, after words that say whether it tells of a crash.
func (w *Worker) LastUnplannedEnd() string { return describeEnd(w.Why, w.WhyIsLoss) }

// LastUnplannedEnd is as Worker.LastUnplannedEnd.
func (p *WorkerPart) LastUnplannedEnd() string { return describeEnd(p.Why, p.WhyIsLoss) }

func describeEnd(why string, isLoss bool) string {
	if isLoss {
		return "last lost process: " + why
	}
	return "last crash: " + why
}

// WorkerPart is the process for some of a worker's shards. It starts, crashes and catches up by itself.
type WorkerPart struct {
	Name        string `json:"name"` // its shards, such as "0-2"
	Shards      []int  `json:"shards"`
	TotalShards int    `json:"total_shards"`
	// Canary is set while the part is the only one that runs a new release.
	Canary bool `json:"canary,omitempty"`
	// Release is the release of the active copy. The other fields are as in Worker, for this part alone. Unfinished is
	// an estimate if the part is thousands of events behind.
	Release    uint64 `json:"release,omitempty"`
	State      string `json:"state"`
	Node       string `json:"node"`
	Where      string `json:"where"`
	Version    uint64 `json:"version"`
	Started    uint64 `json:"started"`
	Failed     uint64 `json:"failed"`
	Crashes    uint64 `json:"crashes"`
	Why        string `json:"why"`
	WhyIsLoss  bool   `json:"why_is_loss,omitempty"`
	Unfinished uint64 `json:"unfinished"`
	OldestMS   int64  `json:"oldest_ms"`
}

// WorkerCopy is one process of a worker's program, or a supervisor's offer to start a process. A supervisor is a node
// with the worker's command, or a `botnode run` process.
type WorkerCopy struct {
	ID    string `json:"id"`
	Node  string `json:"node"`  // the node that serves it
	Where string `json:"where"` // names its supervisor
	State string `json:"state"` // offered, starting, ready, active, draining, stopping
	// Part is the WorkerPart.Name of the copy's part, or "".
	Part string `json:"part,omitempty"`
	// Standby is set while the copy waits to take over from one that fails.
	Standby bool `json:"standby,omitempty"`
	// Crashed is set while a copy is stopping without having been asked to.
	Crashed bool `json:"crashed,omitempty"`
	// Lingers says why a replaced copy is still running, such as an open conversation, or is "".
	Lingers string `json:"lingers,omitempty"`
	// Release and Commit name the code of a copy that has been started. Release is 0 for the code in the node's own
	// folder.
	Release uint64 `json:"release,omitempty"`
	Commit  string `json:"commit,omitempty"`
	// Obstacle is a code for the reason why an offered copy can't start, such as WorkerLacksPath, or "". ObstacleWhy
	// explains the reason to people.
	Obstacle    string `json:"obstacle,omitempty"`
	ObstacleWhy string `json:"obstacle_why,omitempty"`
	// Usage is nil for an offer, and if the copy's node doesn't answer.
	Usage *WorkerUsage `json:"usage,omitempty"`

	// The remaining fields are observations by botnode's add-on, which is loaded into the program. Each names something
	// that a second process wouldn't share, or would repeat. A field has the first observation of its kind, or "".

	// StateFile is a file that the program has read, and then written.
	StateFile string `json:"state_file,omitempty"`
	// Cache is a package that keeps a database in memory.
	Cache string `json:"cache,omitempty"`
	// Database is a database that the copy has opened while it was a standby.
	Database string `json:"database,omitempty"`
	// Job describes a periodic job or a listening port. The text completes the sentence "the program ...".
	Job string `json:"job,omitempty"`
}

// WorkerUsage says for how long a copy has run, and what all of its processes take together. They are measured every
// five seconds, and only on Linux: Processes is 0 while there is no measurement.
type WorkerUsage struct {
	UptimeS     int64   `json:"uptime_s"`
	Processes   int     `json:"processes"`
	MemoryBytes uint64  `json:"memory_bytes"` // resident
	CPUPercent  float64 `json:"cpu_percent"`  // 100 is one busy core
	// StartMemoryBytes is the lowest measurement since the process has loaded. After a restart for memory that came
	// soon after a start, it is the lowest since the process has served for 30 seconds.
	StartMemoryBytes uint64 `json:"start_memory_bytes,omitempty"`
	// Blocked is set while the program's event loop hasn't answered for ten seconds.
	Blocked bool `json:"blocked,omitempty"`
	// AddonMisfit says, for people, what is lost because botnode's add-on doesn't fit the program's library, or is "".
	AddonMisfit string `json:"addon_misfit,omitempty"`
	// EventsWaitFor says, for people, why the process gets no further event now, or is "".
	EventsWaitFor string `json:"events_wait_for,omitempty"`
	// RerunWaitingMS is the age of the oldest event that an earlier copy has left unfinished, and that waits for this
	// one to begin it.
	RerunWaitingMS int64 `json:"rerun_waiting_ms,omitempty"`
	// ShardsTold is the number of shards that GET /gateway/bot has last recommended to the process, or 0 if it hasn't
	// asked.
	ShardsTold int `json:"shards_told,omitempty"`
}

// WorkerRestart is the answer to POST /v1/worker/restart, /v1/worker/stop and /v1/worker/resume.
type WorkerRestart struct {
	Version uint64 `json:"version"` // see Worker.Version
	// Part is the WorkerPart.Name if one part is restarted.
	Part string `json:"part,omitempty"`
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

// RestartPart restarts the part that has a name or a shard, such as "0-2" or "1". wait is as in RestartWithin, and nil
// for the nodes' setting. The result's Version is that of the WorkerPart.
func (w WorkerClient) RestartPart(
	ctx context.Context, part string, wait *time.Duration,
) (out WorkerRestart, err error) {
	body := wire.RestartRequest{Part: part}
	if wait != nil {
		body.WaitMS = new(wait.Milliseconds())
	}
	return out, w.c.post(ctx, "/worker/restart", body, &out)
}

// EndLingering ends the replaced copies that are still running because of open conversations. It doesn't wait until
// they have ended.
func (w WorkerClient) EndLingering(ctx context.Context) error {
	return w.c.command(ctx, http.MethodDelete, "/worker/lingering", nil)
}

// Remove forgets a worker that nothing runs any more, and the events that wait for it.
func (w WorkerClient) Remove(ctx context.Context) error {
	return w.c.command(ctx, http.MethodDelete, "/worker", nil)
}
