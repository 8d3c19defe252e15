package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/botnode/botnode/admin/internal/wire"
)

// The states of a release.
const (
	ReleaseInstalling    = "installing"
	ReleaseStarting      = "starting"
	ReleaseTrial         = "trial"     // serving, but rolled back if it keeps crashing
	ReleaseLive          = "live"      // serving
	ReleaseReplaced      = "replaced"  // served earlier, until another release took over
	ReleaseCancelled     = "cancelled" // another deploy came before this release served
	ReleaseRefused       = "refused"   // deploying it would replace files that the bot has changed
	ReleaseInstallFailed = "install_failed"
	ReleaseStartFailed   = "start_failed"
	ReleaseCrashed       = "crashed"
	// ReleaseMigrationFailed means that the release's migration has failed or was interrupted. The replicated files are
	// as they were before it.
	ReleaseMigrationFailed = "migration_failed"
	// ReleaseCanaryFailed means that listeners have failed too often in the first part that ran the release. No other
	// part has run it.
	ReleaseCanaryFailed = "canary_failed"
)

// The values of Release.Migration.
const (
	MigrationDue  = "due" // it hasn't succeeded: it waits, runs, or has failed
	MigrationDone = "done"
)

// The values of ReleaseList.Phase.
const (
	PhaseInstalling = "installing" // the nodes are installing the release
	PhaseStarting   = "starting"   // the release is the current one, and hasn't served yet
	PhaseRestarting = "restarting" // the release has served, but its process, or one of its parts, is yet to start
	PhaseStopped    = "stopped"    // the release is the current one, and starts when the bot is resumed
	PhaseServing    = "serving"    // the release is live or on trial, and there is no start to wait for
	PhaseCrashing   = "crashing"   // the release has failed its trial, and has nothing to be rolled back to
	PhaseReplaced   = "replaced"   // the release has served, and another has followed
	PhaseRecovering = "recovering" // the release has failed, and the code before it doesn't serve again yet
	PhaseFailed     = "failed"     // the release has failed, and its State says how
)

// Rollout names a deploy or a rollback that a client follows.
type Rollout struct {
	// Number is that of the release. ID tells it from another that gets the same number after a restore; 0 for any.
	Number, ID uint64
	// CrashesBefore is Serving.Crashes as it was before the rollout, so that only later crashes count.
	CrashesBefore uint64
}

// ReleaseList is the answer to GET /v1/releases. The number 0 stands for the code in the nodes' own folders.
type ReleaseList struct {
	// Revision rises with each deploy and each rollback that is asked for.
	Revision uint64 `json:"revision"`
	// Current is the release that new processes run. Next is the release that is being installed, or 0.
	Current uint64 `json:"current"`
	Next    uint64 `json:"next"`
	// Previous is the release that served before Current. It is 0 if there is none, and after an automatic rollback.
	Previous uint64 `json:"previous"`
	// OwnCode is set if a node, or a host with `botnode run`, has a program in its own folder.
	OwnCode bool `json:"own_code"`
	// SomeLackCode is set if a node that has the bot's command has no program in its own folder.
	SomeLackCode bool `json:"some_lack_code,omitempty"`
	// NoFallback says why a release on trial wouldn't be rolled back if it kept crashing, or is "".
	NoFallback string `json:"no_fallback,omitempty"`
	// Failing says which command of the current release fails for its users, though it has worked before, or is "".
	Failing string `json:"failing,omitempty"`
	// NoCanary says why the release that is being deployed reaches all parts of a spread bot at once, or is "".
	NoCanary string    `json:"no_canary,omitempty"`
	Worker   Serving   `json:"worker"`
	Releases []Release `json:"releases"` // the oldest first
	// Installs has the progress of the release that ReleaseClient.Progress asked for, on each living node that has the
	// worker's command.
	Installs []NodeInstall `json:"installs,omitempty"`
	// Phase says how far the rollout has got that ReleaseClient.Follow asked for.
	Phase string `json:"phase,omitempty"`
}

// Serving says what a worker runs.
type Serving struct {
	// Where says where the active process runs, and is "" if no process is active. Release is the release that the
	// process runs.
	Where   string `json:"where"`
	Release uint64 `json:"release"`
	// Starting is set while a process is getting ready.
	Starting bool `json:"starting,omitempty"`
	// Stopped means that no process starts until an operator resumes the worker.
	Stopped bool `json:"stopped,omitempty"`
	// Crashes and Why are as in Worker. Crashing is set while a crashed process is still ending, and Why may change
	// until then.
	Crashes  uint64 `json:"crashes"`
	Why      string `json:"why,omitempty"`
	Crashing bool   `json:"crashing,omitempty"`
	// OverlapUnsafe and Restart are as in Worker.
	OverlapUnsafe string       `json:"overlap_unsafe,omitempty"`
	Restart       *RestartStep `json:"restart,omitempty"`
}

// Release is one version of a worker's code.
type Release struct {
	Number    uint64 `json:"number"`
	ID        uint64 `json:"id,string"` // see DeployOptions
	State     string `json:"state"`
	Why       string `json:"why,omitempty"` // where and how it has failed
	Commit    string `json:"commit"`
	By        string `json:"by"` // the name of the admin token
	CreatedMS int64  `json:"created_ms"`
	Files     int    `json:"files"`
	SizeBytes int64  `json:"size_bytes"`
	// HasInstall and HasBuild say whether the release has its own install or build command. The commands themselves
	// aren't shown, because they may contain a password.
	HasInstall bool `json:"has_install"`
	HasBuild   bool `json:"has_build"`
	// Command is the bot's command in this release, or nil if each node runs its own. It is shown only to a token with
	// the deploy or the admin right. The pointer keeps Release comparable.
	Command *[]string `json:"command,omitempty"`
	// Migration is "" for a release without a migration. MigrationNode is the node that was given the migration, whose
	// output is that of the Exec with this node and the release's ID.
	Migration     string `json:"migration,omitempty"`
	MigrationNode string `json:"migration_node,omitempty"`
	// SavedFiles is the name of the files from just before the migration, as long as the cluster keeps them.
	SavedFiles string `json:"saved_files,omitempty"`
	// WasRolledBack means that an operator has gone back to an older release since this one last served.
	WasRolledBack bool `json:"was_rolled_back,omitempty"`
	// Crashes counts the crashes of a release that is on trial.
	Crashes uint64 `json:"crashes,omitempty"`
}

// NodeInstall is the progress of installing a release on one node.
type NodeInstall struct {
	Node  string `json:"node"`
	State string `json:"state"`         // waiting, running, done, failed, refused, cancelled, skipped
	Why   string `json:"why,omitempty"` // what the node is doing, why the install has failed, or a note on it
	// Output is the end of what the install and build commands have printed. Printed counts all bytes that they have
	// printed. Both are shown only to a token with the deploy or the admin right.
	Output  string `json:"output,omitempty"`
	Printed uint64 `json:"printed,omitempty"`
}

// ReleaseSums is the answer to GET /v1/releases/sums. A client uses it to build the archive for a deploy. The archive
// may leave out contents that the cluster already has, and has to leave out the files that are replicated.
type ReleaseSums struct {
	Sums       []string `json:"sums"`       // checksums of the newest release's files
	Replicated []string `json:"replicated"` // the paths of --files
	Absent     []string `json:"absent"`     // the paths in Replicated under which the cluster has no file
	Paths      []string `json:"paths"`      // the paths of the newest release's files
	// CurrentPaths are the paths of the current release's files, which DeployOptions.Keep may name.
	CurrentPaths []string `json:"current_paths,omitempty"`
	// StateFiles are the files that the nodes have seen the bot write, and that aren't replicated.
	StateFiles []string `json:"state_files,omitempty"`
	// Command is the bot's command now: that of the current release, or else that of the node which answers, if it
	// accepts deploys. Rules is the rules version in force.
	Command []string `json:"command,omitempty"`
	Rules   uint64   `json:"rules,omitempty"`
	// Project is the id in the current release's botnode-project.yaml, or "".
	Project string `json:"project,omitempty"`
}

// DeployOptions describe a new release.
type DeployOptions struct {
	// ID is a random number that makes Deploy safe to repeat: a second request with the same ID, at any node, creates
	// no second release. If ID is 0, the node chooses an ID.
	ID     uint64
	Commit string
	// Install is a shell command that replaces the install command which the lock file implies. Build is a shell
	// command that runs after the install. For both, nil keeps the command of the newest release, and "" removes it.
	Install, Build *string
	// Command is the bot's program and its arguments. nil keeps the command of the current release, and with an empty
	// list each node runs its own.
	Command *[]string
	// Reinstall has each node install the dependencies anew, even if it could reuse an install.
	Reinstall bool
	// Migrate is a shell command that runs once, between the old release's process and the new one's, or "". No later
	// release inherits it.
	Migrate string
	// SkipMigration says that the release needs no migration. A deploy with neither Migrate nor SkipMigration is
	// refused if the newest release has a migration that hasn't succeeded.
	SkipMigration bool
	// Keep are the paths of files that the new release takes from the current release, or nil. The pointer keeps
	// DeployOptions comparable.
	Keep *[]string
	// LeaveFiles allows the deploy to replace files that the bot has changed.
	LeaveFiles bool
	// Wait limits how long the deploy waits for a quiet moment before it switches to the new release. nil uses the
	// nodes' own limit, and 0 switches without waiting.
	Wait *time.Duration
}

// Releases returns the client of the worker's releases.
func (c *Client) Releases() ReleaseClient { return ReleaseClient{c} }

// ReleaseClient calls the routes of a worker's releases. All but List, Progress and Follow need AdminDeploy.
type ReleaseClient struct{ c *Client }

// List returns the releases that are kept, as the node knows them.
func (r ReleaseClient) List(ctx context.Context) (out ReleaseList, err error) {
	return out, r.c.get(ctx, "/releases", nil, &out)
}

// Progress is a linearizable List, with the installs of a release unless number is 0.
func (r ReleaseClient) Progress(ctx context.Context, number uint64) (out ReleaseList, err error) {
	q := url.Values{"installs": {wire.Number(number)}, "consistency": {"linearizable"}}
	return out, r.c.get(ctx, "/releases", q, &out)
}

// Follow is Progress with the phase of a rollout.
func (r ReleaseClient) Follow(ctx context.Context, rollout Rollout) (out ReleaseList, err error) {
	q := url.Values{
		"installs": {wire.Number(rollout.Number)}, "release_id": {wire.Number(rollout.ID)},
		"crashes_before": {wire.Number(rollout.CrashesBefore)}, "consistency": {"linearizable"},
	}
	return out, r.c.get(ctx, "/releases", q, &out)
}

// Sums returns what a client needs to build the archive for Deploy. It fails if the cluster doesn't accept deploys.
func (r ReleaseClient) Sums(ctx context.Context) (out ReleaseSums, err error) {
	return out, r.c.get(ctx, "/releases/sums", nil, &out)
}

// Deploy creates a release from a gzipped tar archive. It returns once the release is stored. Progress then shows how
// the install and the start go.
func (r ReleaseClient) Deploy(ctx context.Context, archive io.Reader, o DeployOptions) (number uint64, err error) {
	q := url.Values{"id": {wire.Number(o.ID)}, "commit": {o.Commit}, "leave_files": {strconv.FormatBool(o.LeaveFiles)}}
	for name, command := range map[string]*string{"install": o.Install, "build": o.Build} {
		if command != nil {
			q.Set(name, *command)
		}
	}
	if o.Command != nil {
		q.Set("command", "") // stands for the empty list
		if len(*o.Command) > 0 {
			q["command"] = *o.Command
		}
	}
	if o.Reinstall {
		q.Set("reinstall", "true")
	}
	if o.Migrate != "" || o.SkipMigration {
		q.Set("migrate", o.Migrate)
	}
	if o.Keep != nil {
		q["keep"] = *o.Keep
	}
	if o.Wait != nil {
		q.Set("wait_ms", strconv.FormatInt(o.Wait.Milliseconds(), 10))
	}
	return r.c.upload(ctx, "/releases", archive, q)
}

// Rollback deploys an earlier release again. It fails if ReleaseList.Revision is no longer revision. It is safe to
// repeat, and doesn't wait for the release to start.
func (r ReleaseClient) Rollback(ctx context.Context, number, revision uint64) error {
	return r.c.post(ctx, "/releases/rollback", wire.RollbackRequest{Release: &number, Revision: &revision}, nil)
}

// upload posts an archive, and returns the number that the node has given it. It uses "Expect: 100-continue", so that
// the node can refuse before the archive is sent.
func (c *Client) upload(ctx context.Context, path string, archive io.Reader, q url.Values) (uint64, error) {
	var out wire.Uploaded
	err := c.do(ctx, call{
		method: http.MethodPost, path: "/v1" + path, query: q, stream: archive, size: -1,
		header: http.Header{"Expect": {"100-continue"}, "Content-Type": {"application/gzip"}},
	}, &out)
	return out.Number, err
}
