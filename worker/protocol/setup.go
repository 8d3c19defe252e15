package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/botnode/botnode/fsm"
)

// This file has what a supervisor has to tell the cluster, or to find out, before it offers a copy.

// needsSetUp reports whether the replicated state has yet to learn how this node runs the worker: which files are
// replicated, and whether it accepts deploys. The state has to learn that again after a restore.
func (s *Supervisor) needsSetUp(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.isRemote() {
		return false
	}
	_, known := b.WorkerNode(s.host.Self)
	return !known
}

func (s *Supervisor) proposeSetUp() {
	settings := &s.settings
	s.call = s.host.propose(&fsm.SetUpWorker{Bot: s.ref.Bot, WorkerSetup: fsm.WorkerSetup{
		Node: s.host.Self, Supervisor: settings.Supervisor, Paths: settings.Files, HasFiles: settings.HasFiles,
		AcceptsDeploys: settings.AcceptsDeploys, NeedsRelease: settings.NeedsRelease,
	}})
}

func (s *Supervisor) fileLimits() fsm.FileLimits {
	return fsm.FileLimits{Unable: s.settings.NoFiles, Private: s.settings.PrivatePaths}
}

// needsFileLimits reports whether the replicated state has yet to learn which paths this node can't replicate.
func (s *Supervisor) needsFileLimits(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.isRemote() {
		return false
	}
	n, _ := b.WorkerNode(s.host.Self)
	return !n.Limits.Equal(s.fileLimits())
}

// firstFilesWait bounds awaitsFirstFiles, since a node that doesn't run the worker never says whether it has files.
const firstFilesWait = 10 * time.Second

// awaitsFirstFiles reports whether this node's empty folder has to wait for another node's. The folder of a cluster's
// first copy becomes the cluster's files, and the node that has the bot's data may only be a moment slower.
func (s *Supervisor) awaitsFirstFiles(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	isEmptyFolder := len(s.settings.Files) > 0 && !s.settings.HasFiles
	if b == nil || !isEmptyFolder || b.Files.Node != "" || len(b.Files.Paths) > 0 {
		return false
	}
	mayHaveFiles := func(id string) bool {
		node, _ := state.Node(id)
		ref := fsm.NodeRef{ID: id, Inc: node.Inc}
		other, isSetUp := b.WorkerNode(ref)
		return state.IsUp(ref) && (!isSetUp || other.HasFiles)
	}
	if !slices.ContainsFunc(state.Nodes(), mayHaveFiles) {
		return false
	}
	s.awaitsFilesUntil = cmp.Or(s.awaitsFilesUntil, s.host.at.Now+firstFilesWait)
	return !s.host.due(s.awaitsFilesUntil)
}

// mayOffer reports whether the supervisor can make offers. It first finds out the bot's user id, because programs read
// that id from their token, and so the key that a copy gets in place of the token has to contain it.
func (s *Supervisor) mayOffer(state *fsm.State) bool {
	h := s.host
	b := state.Bot(s.ref.Bot)
	if b == nil {
		s.botUser = 0
		s.retryAt = h.at.Now + offerAgainAfter
		return false
	}
	s.botUser = cmp.Or(b.Cache().SelfID(), s.botUser)
	if s.botUser == 0 { // a new bot has no session yet, since it waits for the intents that the program will ask for
		s.call = &Call{}
		h.emit(FetchUser{s.call, s.ref.Bot})
	}
	return s.botUser != 0
}
