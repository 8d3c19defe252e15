package status

import (
	"fmt"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/admin/filelist"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/workerfiles/fileset"
)

// describeFiles adds a worker's releases, files and folders.
func describeFiles(w *api.Worker, b *fsm.Bot) {
	w.Release = describeRelease(b, b.Releases.Current)
	w.NextRelease = describeRelease(b, b.Releases.Next)
	w.RolledBack = describeRelease(b, b.Releases.RolledBack)
	if f := &b.Files; len(f.Paths)+len(f.Wanted) > 0 || f.Set.Len() > 0 || f.Unreplicated != "" {
		count := f.Set.Files()
		w.Files = &api.WorkerFiles{
			Paths: append([]string{}, f.Paths...), Count: count, Bytes: f.Set.Size(), Node: f.Node,
			Folders: f.Set.Len() - count, Unreplicated: f.Unreplicated, NewPaths: f.NewPaths(),
			LeftOut: f.LeftOut.InForce,
		}
		if isNearLimit(w.Files) {
			w.Files.Largest = fileset.Largest(f.Set.Sizes())
		}
		if where, why := b.PathsBlocked(); why != "" {
			w.Files.Blocked = where + ": " + why
		}
	}
	for _, n := range b.WorkerNodes() {
		folder := api.WorkerFolder{Node: n.Node.ID, Code: n.Code, StateFiles: n.StateFiles, DiskIsFull: n.DiskIsFull}
		if ties := &b.Files.Unnamed.Ties; ties.KeepsFrom(n.Node.ID) != "" && !ties.OutlastsMajority {
			folder.LacksOutside = ties.Outside
		}
		w.Folders = append(w.Folders, folder)
	}
}

// describeRelease describes a release of a worker's code. It returns nil if there is no such release, as when the code
// is in the nodes' own folders.
func describeRelease(b *fsm.Bot, number uint64) *api.WorkerRelease {
	r, found := b.Releases.Get(number)
	if !found {
		return nil
	}
	return &api.WorkerRelease{
		Number: r.Number, Commit: r.Commit, State: r.State.String(), Why: r.Why,
		SavedFiles: filelist.SavedBeforeMigration(&b.Files, r.Number),
	}
}

var obstacleCodes = map[fsm.ObstacleKind]string{
	fsm.LacksPath:       api.WorkerLacksPath,
	fsm.LacksWrites:     api.WorkerLacksWrites,
	fsm.LacksProgram:    api.WorkerLacksProgram,
	fsm.RefusesDeploys:  api.WorkerRefusesDeploys,
	fsm.FailedToInstall: api.WorkerInstallFailed,
	fsm.StillInstalls:   api.WorkerInstalling,
}

// obstacle says why a copy that its node offers to start can't start. Both results are "" if it can, and for a copy in
// any other state.
func obstacle(s *fsm.State, b *fsm.Bot, cp *fsm.Copy) (code, why string) {
	if cp.State != fsm.CopyOffered {
		return "", ""
	}
	if n, _ := s.Node(cp.Node.ID); n.Draining {
		return api.WorkerNodeDraining, "node " + cp.Node.ID + " is draining"
	}
	kind, why := b.ObstacleOf(cp)
	if kind == fsm.LacksProgram && b.Releases.Next != 0 {
		return api.WorkerInstalling, fmt.Sprintf("it is installing release %d", b.Releases.Next)
	}
	return obstacleCodes[kind], why
}

// awaitsDeploy reports whether a worker has never run, because no node has had a program.
func awaitsDeploy(b *fsm.Bot, c *fsm.Consumer) bool {
	for i := range c.Copies {
		if kind, _ := b.ObstacleOf(&c.Copies[i]); kind != fsm.LacksProgram {
			return false
		}
	}
	return len(c.Copies) > 0 && !c.Begun && c.Crashes == 0
}
