package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
)

// This file keeps backups from taking the disk space that the bot and the node need.
//
// A backup that is removed for that leaves an empty file, its marker, which backupfile.Retention counts in its place.
// Without the markers, the few backups that remain would always be among the newest, and would never expire.

// markerPrefix precedes a backup's name in the name of its marker.
const markerPrefix = ".thinned-"

// nodeReserve is for the growth of the log, and for the install of a release.
const nodeReserve = 1 << 30

// checkRoomEvery is how often the free space is compared with the reserve.
const checkRoomEvery = 5 * time.Second

// reserve returns the free space below which backups are thinned out. SQLite's VACUUM needs twice the size of the bot's
// files. The next snapshot and the next backup each need about as much as the last backup.
func reserve(space disk.Space, filesSize, backupSize uint64) uint64 {
	return min(nodeReserve, space.Total/4) + min(2*filesSize, space.Total/4) + 2*backupSize
}

// replicatedSize returns the size of the replicated files of all bots.
func (k *Keeper) replicatedSize() (size uint64) {
	k.o.State.View(func(s *fsm.State) {
		for _, name := range s.BotNames() {
			size += uint64(s.Bot(name).Files.Set.Size())
		}
	})
	return size
}

// leavingRoom returns a writer for a new backup, which fails before the bot's or the node's writes would. It does use a
// part of the reserve, since an old backup can go only when the new one is complete.
func (a *saver) leavingRoom(to io.Writer) io.Writer {
	space, _ := a.spaceOf(a.o.Dir) // if it is unknown, the writer checks nothing
	least := min(diskReserve+2*a.filesSize(), space.Total/5)
	return &spaceChecker{to: to, check: func() error {
		if space, known := a.spaceOf(a.o.Dir); known && space.Free < least {
			return fmt.Errorf("no room for another backup in %s: %d MiB have to stay free for the bot and the node; "+
				"free up space on that disk, or enlarge it", a.o.Dir, least>>20)
		}
		return nil
	}}
}

// thin removes backups until the disk has its reserve, or until only the newest good one is left. It reports whether
// the disk has lacked room.
func (a *saver) thin() (lacked bool, err error) {
	files, _ := a.files() // a folder that can't be read is reported when a backup is due
	if len(files) == 0 || a.o.Keep <= 0 || a.lackingBytes(files[0]) <= 0 {
		return false, nil
	}
	if err := a.removePartial(); err != nil {
		return true, err
	}
	// The space is read only once, because some file systems free it late.
	lacking := a.lackingBytes(files[0])
	if len(files) == 1 {
		return true, nil
	}
	good := max(slices.IndexFunc(files, a.isIntact), 0)
	for _, f := range a.thinningOrder(files[good:]) {
		if lacking <= 0 {
			break
		}
		lacking -= a.sizeOf(f.Name)
		if err := a.remove(f.Name); err != nil {
			return true, err
		}
		a.manager.o.Log.Info("backup removed to leave room on the disk", zap.String("file", f.Name))
		err = errors.Join(err, os.WriteFile(filepath.Join(a.o.Dir, markerPrefix+f.Name), nil, 0o600))
	}
	return true, err
}

// lackingBytes returns by how much the free space is below the reserve.
func (a *saver) lackingBytes(newest backupfile.File) int64 {
	space, known := a.spaceOf(a.o.Dir)
	wanted := reserve(space, a.filesSize(), uint64(a.sizeOf(newest.Name)))
	if !known || space.IsReadOnly || space.Free >= wanted {
		return 0
	}
	return int64(wanted - space.Free)
}

// isIntact reports whether all of a backup's checksums are right.
func (a *saver) isIntact(f backupfile.File) bool {
	in, err := os.Open(filepath.Join(a.o.Dir, f.Name))
	if err != nil {
		return false
	}
	defer func() { _ = in.Close() }() // it was only read
	r, err := backupfile.NewReader(in, nil)
	return err == nil && r.Verify() == nil
}

// thinningOrder returns all files but the first, which is the newest, in the order in which they are given up. The last
// of each day goes after the others, and what undoes a restore goes last. Among equals, that file goes first which
// leaves the smallest gap for its age. So the rest are close together in the recent past, and still reach far back.
func (a *saver) thinningOrder(files []backupfile.File) (order []backupfile.File) {
	const ordinary, lastOfDay, undoesRestore = 0, 1, 2
	described, _ := ListDir(a.o.Dir, a.manager.o.ClusterID(), "") // without headers, only the order is worse
	notDaily := backupfile.Retention{Keep: 1, Daily: a.o.Daily}.Surplus(files)
	rank := make(map[string]int)
	for _, f := range files {
		switch b := Find(described, f.Name); {
		case b != nil && b.Occasion == api.OccasionBeforeRestore:
			rank[f.Name] = undoesRestore
		case slices.Contains(notDaily, f):
			rank[f.Name] = ordinary
		default:
			rank[f.Name] = lastOfDay
		}
	}
	for rest := slices.Clone(files); len(rest) > 1; {
		next := 1
		for i := 2; i < len(rest); i++ {
			byRank := cmp.Compare(rank[rest[i].Name], rank[rest[next].Name])
			if cmp.Or(byRank, cmp.Compare(gapWithout(rest, i), gapWithout(rest, next))) < 0 {
				next = i
			}
		}
		order = append(order, rest[next])
		rest = slices.Delete(rest, next, next+1)
	}
	return order
}

// gapWithout returns the time between the neighbours of a file, as a share of the older one's age.
func gapWithout(files []backupfile.File, i int) float64 {
	if i == len(files)-1 {
		return math.Inf(1)
	}
	older := files[i+1].At
	return float64(files[i-1].At.Sub(older)) / float64(max(files[0].At.Sub(older), time.Second))
}

// Thinned returns the names of a cluster's backups that a folder would still have if its disk were larger.
func Thinned(dir, cluster string) (names []string) {
	entries, _ := os.ReadDir(dir) // then backups only expire later
	scheme := backupfile.NamesOf(cluster)
	for _, e := range entries {
		name, isMarker := strings.CutPrefix(e.Name(), markerPrefix)
		if _, _, isOwn := scheme.Parse(name); isMarker && isOwn {
			names = append(names, name)
		}
	}
	return names
}

// keepRoom thins the backups out if that is needed, and counts them for the status. Followers do so too, since the bot
// may run or grow on a node that has led before.
func (a *saver) keepRoom() {
	lacked, err := a.thin()
	a.warnIfNotPruned(err)
	a.checkRoomAt = time.Now().Add(min(checkRoomEvery, a.o.Every))
	if lacked { // the space of the removed files may not show yet
		a.checkRoomAt = time.Now().Add(min(retry, a.o.Every))
	}
	files, _ := a.files() // as in thin
	thinned := Thinned(a.o.Dir, a.manager.o.ClusterID())
	a.mu.Lock()
	defer a.mu.Unlock()
	a.kept = len(files)
	a.thinned = len(thinned)
}
