package fsm

import (
	"maps"
	"slices"
)

// The limits of what a node reports. The effects of commands depend on these values, so all nodes must have the same.
const (
	MaxInstallOutput = 8 << 10
	MaxStateFiles    = 20
)

// WorkerSetup says how a node runs a bot's worker. While the node's process lives, the setup changes in one way only:
// Paths loses the paths that an operator removes from the cluster's.
type WorkerSetup struct {
	Node       NodeRef
	Supervisor uint64
	// Paths are the paths given with --files. HasFiles means that any of them held a file when the node started.
	Paths    []string
	HasFiles bool
	// AcceptsDeploys is --accept-deploys. NeedsRelease means that the node's folder has no program.
	AcceptsDeploys, NeedsRelease bool
}

// WorkerNode is a living node that was started with the worker's command. Its slices and maps are never changed in
// place.
type WorkerNode struct {
	WorkerSetup
	Folder
	Limits   FileLimits
	Installs map[uint64]Install // by the release's number
	// DiskIsFull means that the disk of the node's folder has next to no room left.
	DiskIsFull bool
	// hasFailedToTakeOver means that the program has failed on this node since some node has got a handicap.
	hasFailedToTakeOver bool
}

// DotEnv is the one state file that the program only reads.
const DotEnv = ".env"

// Folder is what a node has found in the folder where its worker runs.
type Folder struct {
	// Code is a hash of the code that was copied into the folder by hand, or "".
	Code string
	// StateFiles are files that the program writes, and that aren't replicated.
	StateFiles []string
}

// InstallState says how far a node is with installing a release.
type InstallState uint8

// The states of an Install.
const (
	InstallWaiting InstallState = iota
	InstallRunning
	InstallDone
	InstallFailed
	InstallRefused // the release would replace files that the bot has changed
)

// String returns the state's name.
func (s InstallState) String() string {
	return [...]string{"waiting", "running", "done", "failed", "refused"}[min(s, InstallRefused)]
}

// Install is the progress of one node in installing one release.
type Install struct {
	State InstallState
	Why   string // what the node is doing, why the install has failed, or a note on one that is done
	// Output is the end of what the install's commands have printed. Printed counts all bytes that they have printed.
	Output  string
	Printed uint64
	// Seq rises with each report of the node's process.
	Seq uint64
}

// WorkerNodes returns the nodes that have the worker's command, by id.
func (w *Worker) WorkerNodes() []WorkerNode { return sortedValues(w.workerNodes) }

// WorkerNode returns what a node's process has said of its worker.
func (w *Worker) WorkerNode(node NodeRef) (WorkerNode, bool) {
	if n, ok := w.workerNodes[node.ID]; ok && n.Node == node {
		return n, true
	}
	return WorkerNode{}, false
}

// nodeOf returns the record of the node that runs a copy. The record is empty if the copy's supervisor isn't the node's
// own, as with `botnode run`.
func (w *Worker) nodeOf(cp *Copy) WorkerNode {
	if n, _ := w.WorkerNode(cp.Node); n.Supervisor == cp.Supervisor {
		return n
	}
	return WorkerNode{}
}

// ObstacleKind is a reason why an offered copy of the worker can't start.
type ObstacleKind uint8

// The kinds of obstacle.
const (
	NoObstacle ObstacleKind = iota
	LacksPath
	LacksWrites
	LacksProgram
	RefusesDeploys
	FailedToInstall
	StillInstalls
)

// ObstacleOf says why an offered copy of the worker can't start, also in words for people.
func (w *Worker) ObstacleOf(cp *Copy) (ObstacleKind, string) {
	return w.obstacleFor(cp, w.Releases.Current)
}

// LacksCode reports whether a copy is offered at a node that can't run the current release, whichever files it has.
func (w *Worker) LacksCode(cp *Copy) bool {
	n := w.nodeOf(cp)
	kind, _ := n.obstacleFor(w.Releases.Current)
	return cp.State == CopyOffered && kind != NoObstacle
}

// obstacleFor is ObstacleOf for a copy that is to run a certain release.
func (w *Worker) obstacleFor(cp *Copy, release uint64) (ObstacleKind, string) {
	n := w.nodeOf(cp)
	if kind, why := w.Files.obstacle(&n); kind != NoObstacle {
		return kind, why
	}
	if kind, why := n.obstacleFor(release); kind != NoObstacle {
		return kind, why
	}
	return w.Env.obstacle(&n)
}

// changeWorker calls f with a bot. If f succeeds, changeWorker starts, promotes and stops the worker's copies as
// needed.
func (s *State) changeWorker(bot string, f func(*Bot) Result) Result {
	b := s.bots[bot]
	if b == nil {
		return noBot
	}
	res := f(b)
	if c := b.mainConsumer(); c != nil && res.Code == OK {
		c.reconcile(s, b)
	}
	return res
}

// SetUpWorker records how a node runs the worker, and adds the node's paths to the cluster's. A node proposes it before
// its first Offer.
//
// Guard: the node's process is up, and has no WorkerNode record yet.
type SetUpWorker struct {
	Bot string
	WorkerSetup
}

func (c *SetUpWorker) wire(x codec) {
	x.string(&c.Bot)
	c.WorkerSetup.wire(x)
}

func (c *SetUpWorker) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if s.node(c.Node) == nil {
			return noNode
		}
		if _, repeat := b.WorkerNode(c.Node); !repeat {
			b.workerNodes[c.Node.ID] = WorkerNode{WorkerSetup: c.WorkerSetup}
			if s.hasRules(RulesClusterPaths) {
				b.Files.want(c.Paths)
				b.Files.Unnamed.name(c.Paths)
			}
		}
		return Result{}
	})
}

// ReportFolder records what a node has found in the folder where its worker runs.
//
// Guard: the node has a WorkerNode record. If a late repeat brings back an old report, the node sends the right one
// again.
type ReportFolder struct {
	Bot  string
	Node NodeRef
	Folder
	// IsShared means that another node has the same working directory, and so the same state files. It is false under
	// rules before rulesFoundFiles.
	IsShared bool
}

func (c *ReportFolder) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	c.Folder.wire(x)
	if x.hasMore(c.IsShared) {
		x.bool(&c.IsShared)
		x.require(c.IsShared, "the report of a folder ends with an empty field")
	}
}

func (c *ReportFolder) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		n, ok := b.WorkerNode(c.Node)
		if !ok {
			return noNode
		}
		n.Folder = Folder{shorten(c.Code), slices.Clip(c.StateFiles[:min(len(c.StateFiles), MaxStateFiles)])}
		b.workerNodes[c.Node.ID] = n
		if local, counts := s.localFilesAfter(b, &ReportFolder{c.Bot, c.Node, n.Folder, c.IsShared}); counts {
			b.Files.Unnamed.keepOn(c.Node.ID, local)
		}
		return Result{}
	})
}

// ReportInstall records how far a node is with installing a release.
//
// Guard: the node accepts deploys, the release with this number has this ID, and Seq is above the recorded Seq.
type ReportInstall struct {
	Bot         string
	Node        NodeRef
	Release, ID uint64
	Install
}

func (c *ReportInstall) wire(x codec) {
	x.string(&c.Bot)
	x.ref(&c.Node)
	x.uint(&c.Release)
	x.uint(&c.ID)
	c.Install.wire(x)
}

func (c *ReportInstall) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		n, _ := b.WorkerNode(c.Node)
		release := b.Releases.find(c.Release)
		if !n.AcceptsDeploys || release == nil || release.ID != c.ID || c.Seq <= n.Installs[c.Release].Seq {
			return Result{Code: Old}
		}
		in := c.Install
		in.Why = shorten(in.Why)
		in.Output = in.Output[max(len(in.Output)-MaxInstallOutput, 0):]
		b.setInstall(n, c.Release, in)
		return Result{}
	})
}

// setInstall records a node's install of a release, and drops the node's installs of releases that are gone.
func (w *Worker) setInstall(n WorkerNode, number uint64, in Install) {
	installs := make(map[uint64]Install)
	maps.Copy(installs, n.Installs)
	installs[number] = in
	maps.DeleteFunc(installs, func(number uint64, _ Install) bool { return w.Releases.find(number) == nil })
	n.Installs = installs
	w.workerNodes[n.Node.ID] = n
}

// shorten cuts a text to at most MaxKey bytes.
func shorten(text string) string { return text[:min(len(text), MaxKey)] }
