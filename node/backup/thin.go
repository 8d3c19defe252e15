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

// harmlessFraction is the part of the disk that backups may always take, since removing so little wouldn't help.
const harmlessFraction = 100

// restoreTime is how long nothing is removed after a restore has begun, since that may have to be repeated or undone.
const restoreTime = time.Hour

// checkRoomEvery is how often the free space is compared with the reserve.
const checkRoomEvery = 5 * time.Second

// reserve returns the free space below which backups are thinned out. SQLite's VACUUM needs twice the size of the bot's
// files. The next snapshot and the next backup each need about as much as the last backup.
func reserve(space disk.Space, filesSize, backupSize uint64) uint64 {
	return min(nodeReserve, space.Total/4) + min(2*filesSize, space.Total/4) + 2*backupSize
}

// leastFree returns the free space below which no backup is saved.
func leastFree(space disk.Space, filesSize uint64) uint64 {
	return min(diskReserve+2*filesSize, space.Total/5)
}

// Spare returns how many bytes the history of the workers' files may still take on the disk of a folder, or a negative
// number. It leaves more than reserve does, so the history gives way before any backup.
func (k *Keeper) Spare(dir string) int64 {
	space, known := disk.SpaceOf(dir)
	if !known {
		return math.MaxInt32
	}
	var backupSize uint64
	if k.auto != nil {
		backupSize = k.auto.newestSize.Load()
	}
	return spare(space, k.replicatedSize(), backupSize)
}

func spare(space disk.Space, filesSize, backupSize uint64) int64 {
	nextBackup := max(filesSize, backupSize)
	kept := reserve(space, filesSize, nextBackup) + nextBackup + min(diskReserve, space.Total/harmlessFraction)
	return int64(space.Free) - int64(kept)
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
	least := leastFree(space, a.filesSize())
	return &spaceChecker{to: to, check: func() error {
		if space, known := a.spaceOf(a.o.Dir); known && space.Free < least {
			return fmt.Errorf("no room for another backup in %s: %d MiB have to stay free for the bot and the node; "+
				"free up space on that disk, or enlarge it", a.o.Dir, least>>20)
		}
		return nil
	}}
}

// thin removes backups until the disk has room, or until only the newest good one is left. It reports whether it has
// found any to remove.
func (a *saver) thin() (found bool, err error) {
	files, _ := a.files() // a folder that can't be read is reported when a backup is due
	if len(files) == 0 || a.o.Keep <= 0 || a.shortageOf(files).ofReserve <= 0 {
		return false, nil
	}
	if err := a.removePartial(); err != nil {
		return true, err
	}
	// The space is read only once, because some file systems free it late.
	short := a.shortageOf(files)
	ranks := a.ranksOf(files)
	isOfRestore := func(f backupfile.File) bool { return ranks[f.Name] == undoesRestore }
	mayBeRestoring := func(f backupfile.File) bool { return isOfRestore(f) && time.Since(f.At).Abs() < restoreTime }
	if slices.ContainsFunc(files, mayBeRestoring) || len(short.victims(files, ranks)) == 0 {
		return false, nil
	}
	// What a restore has replaced is probably what the operator wanted to be rid of, so it doesn't count as good.
	good := slices.IndexFunc(files, func(f backupfile.File) bool { return !isOfRestore(f) && a.isIntact(f) })
	if good < 0 {
		return true, errors.New("the disk is low, but no backup is removed, since none is known to be good; " +
			"check them with `botnode backup inspect`, and remove some by hand")
	}
	for _, f := range short.victims(files[good:], ranks) {
		if err := a.remove(f.Name); err != nil {
			return true, err
		}
		a.manager.o.Log.Info("backup removed to leave room on the disk", zap.String("file", f.Name))
		err = errors.Join(err, os.WriteFile(filepath.Join(a.o.Dir, markerPrefix+f.Name), nil, 0o600))
	}
	return true, err
}

// shortage says how many bytes of backups are to be removed.
type shortage struct {
	// ofReserve is what the reserve lacks. Only ordinary backups are removed for that.
	ofReserve int64
	// ofMinimum is what is lacking for the next backup and the next snapshot. Any backup is removed for that.
	ofMinimum int64
	// sizes are from the same moment, since a node that shares the folder may be removing the same files.
	sizes map[string]int64
}

// shortageOf compares the free space with what is needed. files are the folder's backups, the newest first.
func (a *saver) shortageOf(files []backupfile.File) shortage {
	space, known := a.spaceOf(a.o.Dir)
	if !known || space.IsReadOnly {
		return shortage{}
	}
	s := shortage{sizes: map[string]int64{}}
	worthRemoving := -int64(space.Total / harmlessFraction)
	for _, f := range files {
		s.sizes[f.Name] = a.sizeOf(f.Name)
		worthRemoving += s.sizes[f.Name]
	}
	lacking := func(wanted uint64) int64 { return min(int64(wanted)-int64(space.Free), worthRemoving) }
	newest := uint64(s.sizes[files[0].Name])
	s.ofReserve = lacking(reserve(space, a.filesSize(), newest))
	s.ofMinimum = lacking(leastFree(space, a.filesSize()) + 2*newest)
	return s
}

// victims returns the files whose removal ends the shortage. The first of files isn't among them.
func (s shortage) victims(files []backupfile.File, ranks map[string]rank) (victims []backupfile.File) {
	var freed int64
	for _, f := range thinningOrder(files, ranks) {
		lacking := s.ofMinimum
		if ranks[f.Name] == ordinary {
			lacking = s.ofReserve
		}
		if freed >= lacking {
			break
		}
		freed += s.sizes[f.Name]
		victims = append(victims, f)
	}
	return victims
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

// rank says how late a backup is given up.
type rank int

const (
	ordinary rank = iota
	lastOfDay
	undoesRestore
)

// ranksOf returns the ranks of files, by their names.
func (a *saver) ranksOf(files []backupfile.File) map[string]rank {
	described, _ := ListDir(a.o.Dir, a.manager.o.ClusterID(), "") // without headers, only the order is worse
	notDaily := backupfile.Retention{Keep: 1, Daily: a.o.Daily}.Surplus(files)
	ranks := make(map[string]rank)
	for _, f := range files {
		switch b := Find(described, f.Name); {
		case b != nil && b.Occasion == api.OccasionBeforeRestore:
			ranks[f.Name] = undoesRestore
		case slices.Contains(notDaily, f):
			ranks[f.Name] = ordinary
		default:
			ranks[f.Name] = lastOfDay
		}
	}
	return ranks
}

// thinningOrder returns all files but the first, which is the newest, in the order in which they are given up. Among
// those of one rank, that file goes first which leaves the smallest gap for its age. So the rest are close together in
// the recent past, and still reach far back.
func thinningOrder(files []backupfile.File, ranks map[string]rank) (order []backupfile.File) {
	for rest := slices.Clone(files); len(rest) > 1; {
		next := 1
		for i := 2; i < len(rest); i++ {
			byRank := cmp.Compare(ranks[rest[i].Name], ranks[rest[next].Name])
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
	hasThinned, err := a.thin()
	a.warnIfNotPruned(err)
	a.checkRoomAt = time.Now().Add(min(checkRoomEvery, a.o.Every))
	if hasThinned { // the space of the removed files may not show yet
		a.checkRoomAt = time.Now().Add(min(retry, a.o.Every))
	}
	files, _ := a.files() // as in thin
	if len(files) > 0 {
		a.newestSize.Store(uint64(a.sizeOf(files[0].Name)))
	}
	thinned := Thinned(a.o.Dir, a.manager.o.ClusterID())
	a.mu.Lock()
	defer a.mu.Unlock()
	a.kept = len(files)
	a.thinned = len(thinned)
}
