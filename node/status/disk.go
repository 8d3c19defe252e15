package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/internal/disk"
)

const (
	// diskLow is the free space below which an operator should act. For a small disk the threshold is a
	// tenth of its size.
	diskLow = 1 << 30
	// diskLeast is the minimum for any node: the next two files of its log.
	diskLeast = 128 << 20
)

// low reports whether a disk is about to be full.
func low(s *disk.Space) bool {
	return s != nil && s.Free < max(diskLeast, min(diskLow, s.Total/10))
}

// diskProblems reports the nodes whose disks are nearly full. A node ends when it can't write its log,
// so operators need an early warning.
func diskProblems(reports map[string]Report) (out []admin.Problem) {
	for id, rep := range reports {
		if !low(rep.Disk) {
			continue
		}
		out = append(out, admin.Problem{
			Code:    "disk_low",
			Message: fmt.Sprintf("the disk of node %s has %d MiB free of %d: when it is full, the node ends", id, rep.Disk.Free>>20, rep.Disk.Total>>20),
			Hint:    "make room on the disk of its --data-dir, or give it a larger one; what else is there can go, nothing in that folder",
		})
	}
	slices.SortFunc(out, func(a, b admin.Problem) int { return strings.Compare(a.Message, b.Message) })
	return out
}
