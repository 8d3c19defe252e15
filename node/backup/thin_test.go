package backup

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/internal/storage/backupfile"
	"github.com/botnode/botnode/internal/storage/disk"
)

// The sizes are those of a small server, with KiB for MiB.
const (
	diskSize = 3000 << 10
	dataSize = 100 << 10
)

// smallDisk is a saver with setup's settings, on a disk of which other files take some.
type smallDisk struct {
	*saver
	t     *testing.T
	other uint64
	total uint64
	start time.Time
	hours int
}

// otherNodes stands for the rest of the cluster.
type otherNodes struct{ Node }

func (otherNodes) BackupNames(context.Context) []string { return nil }

func newSmallDisk(t *testing.T) *smallDisk {
	d := &smallDisk{t: t, other: 800 << 10, total: diskSize, start: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)}
	d.saver = &saver{
		manager:   &Keeper{o: Options{ClusterID: func() string { return "c" }, Node: otherNodes{}, Log: zap.NewNop()}},
		o:         Schedule{Dir: t.TempDir(), Every: time.Hour, Keep: 48, Daily: true},
		spaceOf:   func(string) (disk.Space, bool) { return disk.Space{Free: d.free(), Total: d.total}, true },
		filesSize: func() uint64 { return dataSize },
	}
	return d
}

func (d *smallDisk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// ages returns the backups' ages in hours.
func (d *smallDisk) ages() (ages []int) {
	files, err := d.files()
	d.must(err)
	for _, f := range files {
		ages = append(ages, d.hours-int(f.Index))
	}
	return ages
}

func (d *smallDisk) free() uint64 {
	return d.total - min(d.total, d.other+uint64(len(d.ages()))*dataSize)
}

// saveNext saves the next hour's backup, and returns its path.
func (d *smallDisk) saveNext(occasion string) string {
	d.hours++
	at := d.start.Add(time.Duration(d.hours) * time.Hour)
	h := backupfile.Header{Cluster: "c", Index: uint64(d.hours), Created: at, Occasion: occasion}
	f, err := os.Create(filepath.Join(d.o.Dir, h.FileName()))
	d.must(err)
	w, err := backupfile.NewWriter(d.leavingRoom(f), h, backupfile.Seal{})
	d.must(err)
	_, err = w.Write(make([]byte, dataSize))
	d.must(errors.Join(err, w.Close(), f.Close(), d.prune(d.t.Context())))
	d.keepRoom()
	return f.Name()
}

func TestTheHistoryGivesWayBeforeABackupDoes(t *testing.T) {
	for _, total := range []uint64{1 << 30, 20 << 30, 1 << 40} {
		for _, size := range []uint64{0, 1 << 20, 500 << 20} {
			space := disk.Space{Total: total}
			space.Free = reserve(space, size, size) + size // the next backup would use up the reserve
			if bytes := spare(space, size, size); bytes >= 0 {
				t.Errorf("%d bytes are spare on a disk of %d, with files of %d", bytes, total, size)
			}
		}
	}
}

func TestTwoWeeksOfBackupsOnASmallDisk(t *testing.T) {
	d := newSmallDisk(t)
	for range 14*24 + 12 {
		d.saveNext(api.OccasionScheduled)
		if ages := d.ages(); d.free() < diskSize/4+4*dataSize || ages[0] != 0 || slices.Max(ages) > 8*24 {
			t.Fatalf("after %d hours, %d KiB are free, and the ages are %v", d.hours, d.free()>>10, ages)
		}
	}
	days := []int{13, 37, 61, 85, 109, 133, 157}
	if ages := d.ages(); len(ages) != 10 || ages[1] != 1 || !slices.Equal(ages[3:], days) {
		t.Errorf("the ages are %v", ages)
	}
	if r := d.report(); r.Kept != 10 || r.Kept+r.Thinned != 48+5 {
		t.Errorf("%+v", r)
	}
}

func TestWhichBackupsGoLast(t *testing.T) {
	d := newSmallDisk(t)
	d.saveNext(api.OccasionScheduled)
	d.saveNext(api.OccasionBeforeRestore)
	for range 3 {
		d.saveNext(api.OccasionScheduled)
	}
	d.must(os.Truncate(d.saveNext(api.OccasionScheduled), dataSize)) // the newest is damaged
	for _, step := range []struct {
		other uint64
		ages  []int
	}{{1400 << 10, []int{0, 1, 4, 5}}, {1500 << 10, []int{0, 1, 4}}, {diskSize, []int{0, 1}}} {
		d.other = step.other
		if d.keepRoom(); !slices.Equal(d.ages(), step.ages) {
			t.Errorf("beside %d KiB, the ages are %v", d.other>>10, d.ages())
		}
	}
}

func TestKeepingAllBackupsEndsBeforeTheDiskIsFull(t *testing.T) {
	d := newSmallDisk(t)
	d.o.Keep = 0
	for range 15 {
		d.saveNext(api.OccasionScheduled)
	}
	d.other += 2 * dataSize
	if _, err := d.leavingRoom(io.Discard).Write([]byte{0}); err == nil || len(d.ages()) != 15 {
		t.Errorf("%v; the ages are %v", err, d.ages())
	}
}

// withBackups returns a disk with the backups of some hours.
func withBackups(t *testing.T, hours int) *smallDisk {
	d := newSmallDisk(t)
	for range hours {
		d.saveNext(api.OccasionScheduled)
	}
	return d
}

// keeps asserts the backups' ages after other files have taken some of the disk.
func (d *smallDisk) keeps(other uint64, ages ...int) {
	d.t.Helper()
	d.other = other
	if d.keepRoom(); !slices.Equal(d.ages(), ages) {
		d.t.Errorf("beside %d KiB, the ages are %v, want %v", other>>10, d.ages(), ages)
	}
}

func TestDailyBackupsOutlastTheReserve(t *testing.T) {
	d := withBackups(t, 3*24+12)
	d.keeps(1750<<10, 0, 13, 37, 61)
	d.keeps(1950<<10, 0, 61)
}

func TestBackupsThatTakeLittleOfAFullDiskStay(t *testing.T) {
	d := withBackups(t, 5)
	d.total = 100 * diskSize
	d.keeps(d.total, 0, 1, 2, 3, 4)
}

func TestARestoreFindsItsBackup(t *testing.T) {
	d := newSmallDisk(t)
	d.start = time.Now().UTC().Add(-3 * time.Hour)
	d.saveNext(api.OccasionScheduled)
	d.saveNext(api.OccasionScheduled)
	d.saveNext(api.OccasionBeforeRestore)
	d.keeps(diskSize, 0, 1, 2)

	d = withBackups(t, 2) // long ago
	d.saveNext(api.OccasionBeforeRestore)
	d.keeps(diskSize, 0, 1)
}

func TestNothingIsRemovedWithoutAGoodBackup(t *testing.T) {
	d := newSmallDisk(t)
	for range 3 {
		d.must(os.Truncate(d.saveNext(api.OccasionScheduled), dataSize))
	}
	d.keeps(diskSize, 0, 1, 2)
}
