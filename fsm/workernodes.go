package fsm

import (
	"maps"
	"slices"
)

// Limits of what a node reports. Apply depends on them.
const (
	MaxInstallOutput = 8 << 10
	MaxStateFiles    = 20
)

// WorkerSetup says how a node runs a bot's worker. It is the same for the whole life of its process.
type WorkerSetup struct {
	Node       NodeRef
	Supervisor uint64
	// Paths are those of --files. HasFiles means that any of them had a file at the node's start.
	Paths    []string
	HasFiles bool
	// AcceptsDeploys is --accept-deploys. NeedsRelease means that the node's folder has no program.
	AcceptsDeploys, NeedsRelease bool
}

// WorkerNode is a living node that has the worker's command. Its slices and maps are never changed in place.
type WorkerNode struct {
	WorkerSetup
	Folder
	Installs map[uint64]Install // by the release's number
}

// Folder is what a node has found where its worker runs.
type Folder struct {
	// Code is a hash of code that was copied there by hand, or "".
	Code string
	// StateFiles are files that the program writes, and that aren't replicated.
	StateFiles []string
}

// InstallState is how far a node is with a release.
type InstallState uint8

// The states of an Install.
const (
	InstallWaiting InstallState = iota
	InstallRunning
	InstallDone
	InstallFailed
	InstallRefused // the release would leave state files behind
)

// String returns the state's name.
func (s InstallState) String() string {
	return [...]string{"waiting", "running", "done", "failed", "refused"}[min(s, InstallRefused)]
}

// Install is one node's work on a release.
type Install struct {
	State InstallState
	Why   string // what it does, or why it has failed
	// Output is the end of what its commands have printed, and Printed counts all those bytes.
	Output  string
	Printed uint64
	// Seq rises with each report of the node's process.
	Seq uint64
}

// WorkerNodes returns the nodes that have the worker's command, by id.
func (b *Bot) WorkerNodes() []WorkerNode { return sortedValues(b.workerNodes) }

// WorkerNode returns what a node's process has said of its worker.
func (b *Bot) WorkerNode(node NodeRef) (WorkerNode, bool) {
	if n, ok := b.workerNodes[node.ID]; ok && n.Node == node {
		return n, true
	}
	return WorkerNode{}, false
}

// nodeOf returns an empty record for a copy that isn't run by a node's own supervisor.
func (b *Bot) nodeOf(cp *Copy) WorkerNode {
	if n, _ := b.WorkerNode(cp.Node); n.Supervisor == cp.Supervisor {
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
func (b *Bot) ObstacleOf(cp *Copy) (ObstacleKind, string) {
	n := b.nodeOf(cp)
	if kind, why := b.Files.obstacle(&n); kind != NoObstacle {
		return kind, why
	}
	return b.Releases.obstacle(&n)
}

// changeWorker calls f with a bot, and settles its worker afterwards.
func (s *State) changeWorker(bot string, f func(*Bot) Result) Result {
	b := s.bots[bot]
	if b == nil {
		return noBot
	}
	res := f(b)
	if c := b.consumers.byName[WorkerConsumer]; c != nil && res.Code == OK {
		c.reconcile(s, b)
	}
	return res
}

// SetUpWorker records how a node runs the worker. It comes before the node's first Offer.
//
// Guard: the node's process is up, and has no record.
type SetUpWorker struct {
	Bot string
	WorkerSetup
}

// Kind implements Command.
func (*SetUpWorker) Kind() Kind { return KindSetUpWorker }

func (c *SetUpWorker) encode(w *writer) {
	w.string(c.Bot)
	c.WorkerSetup.encode(w)
}

func (c *SetUpWorker) decode(r *reader) {
	c.Bot = r.string()
	c.WorkerSetup.decode(r)
}

func (c *SetUpWorker) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		if s.node(c.Node) == nil {
			return noNode
		}
		if _, repeat := b.WorkerNode(c.Node); !repeat {
			b.workerNodes[c.Node.ID] = WorkerNode{WorkerSetup: c.WorkerSetup}
		}
		return Result{}
	})
}

// ReportFolder records what a node has found where its worker runs.
//
// Guard: the node has a record. It corrects what a late repeat has changed.
type ReportFolder struct {
	Bot  string
	Node NodeRef
	Folder
}

// Kind implements Command.
func (*ReportFolder) Kind() Kind { return KindReportFolder }

func (c *ReportFolder) encode(w *writer) {
	w.string(c.Bot)
	w.ref(c.Node)
	c.Folder.encode(w)
}

func (c *ReportFolder) decode(r *reader) {
	c.Bot, c.Node = r.string(), r.ref()
	c.Folder.decode(r)
}

func (c *ReportFolder) apply(s *State) Result {
	return s.changeWorker(c.Bot, func(b *Bot) Result {
		n, ok := b.WorkerNode(c.Node)
		if !ok {
			return noNode
		}
		n.Folder = Folder{shorten(c.Code), slices.Clip(c.StateFiles[:min(len(c.StateFiles), MaxStateFiles)])}
		b.workerNodes[c.Node.ID] = n
		return Result{}
	})
}

// ReportInstall records how far a node is with a release.
//
// Guard: the node accepts deploys, the release has that ID, and Seq is above the recorded one.
type ReportInstall struct {
	Bot         string
	Node        NodeRef
	Release, ID uint64
	Install
}

// Kind implements Command.
func (*ReportInstall) Kind() Kind { return KindReportInstall }

func (c *ReportInstall) encode(w *writer) {
	w.string(c.Bot)
	w.ref(c.Node)
	w.uint(c.Release)
	w.uint(c.ID)
	c.Install.encode(w)
}

func (c *ReportInstall) decode(r *reader) {
	c.Bot, c.Node, c.Release, c.ID = r.string(), r.ref(), r.uint(), r.uint()
	c.Install.decode(r)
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

// setInstall also drops the node's installs of releases that are gone.
func (b *Bot) setInstall(n WorkerNode, number uint64, in Install) {
	installs := make(map[uint64]Install)
	maps.Copy(installs, n.Installs)
	installs[number] = in
	maps.DeleteFunc(installs, func(number uint64, _ Install) bool { return b.Releases.find(number) == nil })
	n.Installs = installs
	b.workerNodes[n.Node.ID] = n
}

func shorten(text string) string { return text[:min(len(text), MaxKey)] }
