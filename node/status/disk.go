package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/storage/disk"
)

const (
	// diskLow is the free space below which an operator should act. For a small disk the threshold is a
	// tenth of its size.
	diskLow = 1 << 30
	// diskMin is the minimum for any node: the next two files of its log.
	diskMin = 128 << 20
)

// lowOnSpace reports whether a disk is about to be full.
func lowOnSpace(s *disk.Space) bool {
	return s != nil && s.Free < max(diskMin, min(diskLow, s.Total/10))
}

// diskProblems reports the nodes whose disks are nearly full. A node ends when it can't write its log,
// so operators need an early warning.
func diskProblems(reports map[string]Report) (out []api.Problem) {
	for id, rep := range reports {
		if rep.Disk != nil && rep.Disk.IsLowOnInodes() {
			out = append(out, api.Problem{
				Code: "disk_low",
				Message: fmt.Sprintf("the disk of node %s has %d of %d inodes left: "+
					"the node exits when it can't create a file", id, rep.Disk.FreeInodes, rep.Disk.Inodes),
				Hint: "delete files that aren't needed on the node's --data-dir disk, but none in that directory; " +
					"`du --inodes -x` finds where the most are",
			})
		}
		if !lowOnSpace(rep.Disk) {
			continue
		}
		out = append(out, api.Problem{
			Code: "disk_low",
			Message: fmt.Sprintf("the disk of node %s has %d MiB free of %d MiB: the node exits when the disk is full",
				id, rep.Disk.Free>>20, rep.Disk.Total>>20),
			Hint: "free up space on the node's --data-dir disk, or enlarge it; don't delete files in that directory",
		})
	}
	slices.SortFunc(out, func(a, b api.Problem) int { return strings.Compare(a.Message, b.Message) })
	return out
}

// slowDisks reports the nodes whose writes are slow or hang, and those that are still avoided because they were.
func (f *finder) slowDisks() {
	for _, id := range slices.Sorted(maps.Keys(f.Reports)) {
		if ms := f.Reports[id].SlowWriteMS; ms > 0 {
			f.add("disk_slow", "look for what else uses that node's --data-dir disk, or give it a faster one. "+
				"If a worker there answers late, `botnode drain "+id+"` moves it",
				"the disk of node %s is slow: a write takes %v", id, time.Duration(ms)*time.Millisecond)
		} else if slices.Contains(f.SlowDisks, id) {
			f.note("disk_was_slow", "that ends when the disk has been quick for 30 s, or up to 16 min after relapses",
				"the disk of node %s was slow: shards, the leadership and fail-backs avoid that node", id)
		}
	}
}

// staleCure names the likely reason why no leader answers this node.
func (f *finder) staleCure() string {
	if f.Reports[f.Status.ID].SlowWriteMS > 0 {
		return "check this node's disk, which is slow"
	}
	return "check the network between the nodes"
}

// fullDisks reports the nodes on which a worker's writes would fail.
func (f *finder) fullDisks(w *api.Worker) {
	for _, folder := range w.Folders {
		if !folder.DiskIsFull {
			continue
		}
		effect := "the bot starts there only if no other node can run it"
		hint := "free up space on the disk of that node's working directory, or enlarge it"
		if written := (&fsm.Folder{StateFiles: folder.StateFiles}).WrittenFiles(); len(written) > 0 {
			effect = "the bot isn't moved, because it would leave behind " + strings.Join(written, ", ")
			hint += ". The disk may have cut those files off, so let the bot save them again before you restart it. " +
				"If they aren't the bot's data, delete them"
		} else if w.Node == folder.Node {
			effect = "no other node can run the bot, so it stays, and its writes may fail"
		}
		f.add("worker_disk_full", hint,
			"the disk of bot %s's folder on node %s is full: %s", w.Bot, folder.Node, effect)
	}
}
