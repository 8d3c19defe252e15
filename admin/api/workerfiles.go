package api

import "fmt"

// WorkerRelease names a release of a worker's code.
type WorkerRelease struct {
	Number uint64 `json:"number"`
	Commit string `json:"commit,omitempty"` // git's
	State  string `json:"state"`            // as in the list of releases
	Why    string `json:"why,omitempty"`    // where and how it has failed
	// SavedFiles is the name of the files from just before the release's migration, while the cluster keeps them.
	SavedFiles string `json:"saved_files,omitempty"`
}

// String returns the release's name, such as "release 7 (commit 3f2a9c1)".
func (r WorkerRelease) String() string {
	if r.Commit == "" {
		return fmt.Sprintf("release %d", r.Number)
	}
	return fmt.Sprintf("release %d (commit %s)", r.Number, r.Commit)
}

// WorkerFiles sums up the replicated files, as they were last replicated.
type WorkerFiles struct {
	Paths []string `json:"paths"`
	Count int      `json:"count"`
	Bytes int64    `json:"bytes"`
	// Folders aren't in Count, but count toward the limit.
	Folders int `json:"folders,omitempty"`
	// LeftOut are the paths inside Paths that aren't replicated.
	LeftOut []string `json:"left_out,omitempty"`
	// Largest says in words which paths take the most, while the files are near their limit.
	Largest string `json:"largest,omitempty"`
	// Node is the node that has written the files last.
	Node string `json:"node"`
	// Unreplicated says why the newest writes are only on Node; "" while they are replicated.
	Unreplicated string `json:"unreplicated,omitempty"`
	// NewPaths are to be replicated too, but the cluster has yet to get their files. If the worker goes on without
	// replicating them, Blocked says where and why.
	NewPaths []string `json:"new_paths,omitempty"`
	Blocked  string   `json:"blocked,omitempty"`
}

// WorkerFolder is what a node has found in the folder in which it runs the worker's command.
type WorkerFolder struct {
	Node string `json:"node"`
	// Code is a hash of code that was copied there by hand, or "".
	Code string `json:"code,omitempty"`
	// StateFiles are files that the program writes outside of --files.
	StateFiles []string `json:"state_files,omitempty"`
	// LacksOutside are files that the program has written outside of its folder, if this node lacks one of them.
	LacksOutside []string `json:"lacks_outside,omitempty"`
	// DiskIsFull means that the folder's disk has next to no room left.
	DiskIsFull bool `json:"disk_is_full,omitempty"`
}

// The reasons why an offered copy of a worker can't start.
const (
	WorkerLacksPath      = "lacks_path"      // the node can't replicate one of the cluster's paths
	WorkerLacksWrites    = "lacks_writes"    // another node has writes that aren't replicated
	WorkerLacksProgram   = "lacks_program"   // the node's folder has no program, and nothing is deployed
	WorkerRefusesDeploys = "refuses_deploys" // the node lacks --accept-deploys
	WorkerInstallFailed  = "install_failed"  // the node couldn't install the current release
	WorkerInstalling     = "installing"      // the node is installing the current release, or the first release
	WorkerNodeDraining   = "node_draining"   // an operator has drained the node
)
