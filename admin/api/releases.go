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
	ReleaseTrial         = "trial"     // it serves, and is rolled back if it keeps crashing
	ReleaseLive          = "live"      // it serves
	ReleaseReplaced      = "replaced"  // it has served
	ReleaseCancelled     = "cancelled" // another deploy came before it served
	ReleaseRefused       = "refused"   // it would leave state files behind
	ReleaseInstallFailed = "install_failed"
	ReleaseStartFailed   = "start_failed"
	ReleaseCrashed       = "crashed"
)

// ReleaseList is the answer to GET /v1/releases. The number 0 stands for the code in the nodes' own folders.
type ReleaseList struct {
	// Revision rises with each deploy and each rollback that is asked for.
	Revision uint64 `json:"revision"`
	// New processes run Current. Next is being installed, or is 0.
	Current uint64 `json:"current"`
	Next    uint64 `json:"next"`
	// Previous served before Current; 0 also after an automatic rollback.
	Previous uint64 `json:"previous"`
	// OwnCode is set if a node, or a host with `botnode run`, has a program in its own folder.
	OwnCode  bool      `json:"own_code"`
	Worker   Serving   `json:"worker"`
	Releases []Release `json:"releases"` // the oldest first
	// Installs are those of the release that was asked for, on each living node that has the worker's command.
	Installs []NodeInstall `json:"installs,omitempty"`
}

// Serving says what a worker runs.
type Serving struct {
	// Where and Release are those of the active process. Where is "" without one.
	Where   string `json:"where"`
	Release uint64 `json:"release"`
	// Starting is set while a process is getting ready.
	Starting bool `json:"starting,omitempty"`
	// Crashes and Why are those of Worker. While Crashing, a process is ending, and Why may still change.
	Crashes  uint64 `json:"crashes"`
	Why      string `json:"why,omitempty"`
	Crashing bool   `json:"crashing,omitempty"`
	// Restart is that of Worker.
	Restart *RestartStep `json:"restart,omitempty"`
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
	// HasInstall and HasBuild say that it has such a command. These aren't shown, since they may have a password.
	HasInstall bool `json:"has_install"`
	HasBuild   bool `json:"has_build"`
}

// NodeInstall is one node's work on a release.
type NodeInstall struct {
	Node  string `json:"node"`
	State string `json:"state"`         // waiting, running, done, failed, refused, cancelled, skipped
	Why   string `json:"why,omitempty"` // what it does, or why it has failed
	// Output is the end of what its commands have printed, and Printed counts all those bytes. They are shown only
	// with the right deploy or admin.
	Output  string `json:"output,omitempty"`
	Printed uint64 `json:"printed,omitempty"`
}

// ReleaseSums is the answer to GET /v1/releases/sums: what an archive may leave out, and what it has to.
type ReleaseSums struct {
	Sums       []string `json:"sums"`       // of the contents of the newest release's files
	Replicated []string `json:"replicated"` // the paths of --files
	Absent     []string `json:"absent"`     // those of them in which the cluster has no file
	Paths      []string `json:"paths"`      // of the newest release's files
}

// DeployOptions describe a new release.
type DeployOptions struct {
	// ID is a random number. A repeat with the same one, at any node, makes no second release. With 0 the node chooses.
	ID     uint64
	Commit string
	// Install is a shell command in place of the one that the lock file implies. Build is one that follows it.
	// nil takes that of the newest release, and "" is none.
	Install, Build *string
	// LeaveFiles allows the deploy to leave state files of the running bot behind.
	LeaveFiles bool
	// Wait bounds the wait for a quiet moment before the switch. nil takes the nodes' own bound, and 0 doesn't wait.
	Wait *time.Duration
}

// Releases returns the client of the worker's releases.
func (c *Client) Releases() ReleaseClient { return ReleaseClient{c} }

// ReleaseClient calls the routes of a worker's releases. All but List and Progress need AdminDeploy.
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

// Sums prepares a deploy, and is refused if the cluster takes none.
func (r ReleaseClient) Sums(ctx context.Context) (out ReleaseSums, err error) {
	return out, r.c.get(ctx, "/releases/sums", nil, &out)
}

// Deploy makes a release of a tar archive in gzip. It returns when that is stored; Progress shows the outcome.
func (r ReleaseClient) Deploy(ctx context.Context, archive io.Reader, o DeployOptions) (number uint64, err error) {
	q := url.Values{"id": {wire.Number(o.ID)}, "commit": {o.Commit}, "leave_files": {strconv.FormatBool(o.LeaveFiles)}}
	for name, command := range map[string]*string{"install": o.Install, "build": o.Build} {
		if command != nil {
			q.Set(name, *command)
		}
	}
	if o.Wait != nil {
		q.Set("wait_ms", strconv.FormatInt(o.Wait.Milliseconds(), 10))
	}
	return r.c.upload(ctx, "/releases", archive, q)
}

// Rollback deploys a release again, unless the list's revision has changed. It is safe to repeat, and doesn't wait.
func (r ReleaseClient) Rollback(ctx context.Context, number, revision uint64) error {
	return r.c.post(ctx, "/releases/rollback", wire.RollbackRequest{Release: &number, Revision: &revision}, nil)
}

// upload lets the node refuse before the archive is sent.
func (c *Client) upload(ctx context.Context, path string, archive io.Reader, q url.Values) (uint64, error) {
	var out wire.Uploaded
	err := c.do(ctx, call{
		method: http.MethodPost, path: "/v1" + path, query: q, stream: archive, size: -1,
		header: http.Header{"Expect": {"100-continue"}, "Content-Type": {"application/gzip"}},
	}, &out)
	return out.Number, err
}
