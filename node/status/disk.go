package status

import (
	"fmt"
	"slices"
	"strings"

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
