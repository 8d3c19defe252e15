package protocol

import (
	"cmp"

	"github.com/botnode/botnode/fsm"
)

// This file has what a supervisor has to tell the cluster, or to find out, before it offers a copy.

// needsSetUp reports whether the replicated state has yet to learn how this node runs the worker: which files are
// replicated, and whether it accepts deploys. The state has to learn that again after a restore.
func (s *Supervisor) needsSetUp(state *fsm.State) bool {
	b := state.Bot(s.ref.Bot)
	if b == nil || s.isRemote() || !state.Allows(fsm.KindSetUpWorker) {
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
	if b == nil || s.isRemote() || !state.Allows(fsm.KindReportFileLimits) {
		return false
	}
	n, _ := b.WorkerNode(s.host.Self)
	return !n.Limits.Equal(s.fileLimits())
}

// mayOffer reports whether the supervisor can make offers. It first finds out the bot's user id, because programs read
// that id from their token, and so the key that a copy gets in place of the token has to contain it.
func (s *Supervisor) mayOffer(state *fsm.State) bool {
	h := s.host
	b := state.Bot(s.ref.Bot)
	usesFilesOrReleases := len(s.settings.Files) > 0 || s.settings.NeedsRelease
	rulesAreTooOld := usesFilesOrReleases && !state.Allows(fsm.KindSetUpWorker)
	if b == nil || rulesAreTooOld {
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
