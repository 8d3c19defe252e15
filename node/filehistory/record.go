// Package filehistory (not public API) records every second's version of the workers' replicated files on this node's
// disk, and finds the version of a moment on any node. Package versions has the format, and
// docs/design/files.md#the-history the reasons.
package filehistory

import (
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/versions"
	"github.com/botnode/botnode/node/peers"
	"github.com/botnode/botnode/replica"
)

// Dir is the subdirectory of a data directory that holds the history.
const Dir = "file-history"

// History is a node's history of files. All fields are required.
type History struct {
	ID    string // this node's id
	Store *versions.Store
	State *replica.Replica
	Peers *peers.Peers
}

// Applied is consensus.Options.Applied.
func (h *History) Applied(at time.Time) {
	var all []versions.Version
	index := h.State.View(func(s *fsm.State) { all = Current(s) })
	var ms int64
	if !at.IsZero() {
		ms = at.UnixMilli()
	}
	h.Store.Note(index, ms, all)
}

// Current returns the files of each bot that has had any, without an index and a time.
func Current(s *fsm.State) (all []versions.Version) {
	if s.Rules < fsm.RulesFileHistory { // an older version would never remove the history
		return nil
	}
	for b := range s.BotsWithFiles() {
		f := &b.Files
		all = append(all, versions.Version{
			Rev: f.Rev, Set: b.FilesOutsideMigration(),
			Bot: b.Name, Generation: s.Generation, Paths: f.Paths, LeftOut: f.LeftOut.OfSet,
			Release: b.WritingRelease(), LastMigration: b.Releases.LastMigration(),
			Claim: f.Claim, Node: f.Node, Unreplicated: f.Unreplicated,
		})
	}
	return all
}
