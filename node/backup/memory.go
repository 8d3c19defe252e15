package backup

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/internal/system/proctable"
)

// memoryBudget is the machine's memory in bytes, and bounds what a backup may unpack to. A small file can
// unpack to any size, and the cluster would lose a node that runs out of memory.
type memoryBudget uint64

const (
	// unpackedTimes is how much larger a state may be unpacked than in memory: an event that waits for
	// its handler and is also kept for clients is written twice, but held only once.
	unpackedTimes = 2
	// fallbackMemory is assumed if the machine's memory is unknown.
	fallbackMemory = 16 << 30
)

// check returns an error once more has been unpacked than a node's state can hold, or three quarters of
// the memory are in use. The unpacked state is held in addition to the node's own.
func (m memoryBudget) check(unpacked int64) error {
	if uint64(unpacked) > unpackedTimes*uint64(m) { //nolint:gosec // a count
		return m.refusal(unpacked)
	}
	most := uint64(m) / 4 * 3
	if heapBytes() <= most {
		return nil
	}
	runtime.GC() // heapBytes includes garbage
	if heapBytes() <= most {
		return nil
	}
	return m.refusal(unpacked)
}

func (m memoryBudget) refusal(unpacked int64) error {
	return errs.WithHint(
		fmt.Errorf("%w: the backup is too large for this machine's %d MiB of memory (%d MiB unpacked so far)",
			errs.ErrRefused, uint64(m)>>20, unpacked>>20),
		"if you trust the file, restore it on a machine with more memory")
}

// heapBytes returns the size of the heap's objects.
func heapBytes() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindUint64 {
		return 0
	}
	return s[0].Value.Uint64()
}

// machineMemory returns how much memory this process may use: the minimum of the machine's memory, its
// control groups' limits, and GOMEMLIMIT.
func machineMemory() memoryBudget {
	least := uint64(math.MaxUint64)
	if proc, err := procfs.NewDefaultFS(); err == nil {
		if info, err := proc.Meminfo(); err == nil && info.MemTotalBytes != nil {
			least = *info.MemTotalBytes
		}
	}
	for _, file := range memoryLimits(proctable.OwnControlGroups(), "/sys/fs/cgroup") {
		if b, err := os.ReadFile(file); err == nil { //nolint:gosec // the system's own
			if n, err := strconv.ParseUint(strings.TrimSpace(string(b)), 10, 64); err == nil { // else it is "max"
				least = min(least, n)
			}
		}
	}
	if limit := debug.SetMemoryLimit(-1); limit > 0 && limit < math.MaxInt64 {
		least = min(least, uint64(limit))
	}
	if least == math.MaxUint64 {
		least = fallbackMemory
	}
	return memoryBudget(least)
}

// memoryLimits lists the files with the memory limits of the process's control group and its ancestors:
// all of them for cgroup v2, the outermost visible one for v1.
func memoryLimits(own []procfs.Cgroup, root string) []string {
	files := []string{filepath.Join(root, "memory", "memory.limit_in_bytes")}
	for _, g := range own {
		isV2 := g.HierarchyID == 0
		for group := g.Path; isV2; group = filepath.Dir(group) {
			files = append(files, filepath.Join(root, group, "memory.max"))
			if group == "/" || group == "." {
				break
			}
		}
	}
	return files
}

// LimitHeap sets the garbage collector's memory limit, unless GOMEMLIMIT does. Without a limit the heap
// grows to twice the live data, and a node with a full backlog would be killed for its garbage. It
// returns the limit in bytes.
func LimitHeap() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	limit := HeapLimitFor(int64(min(machineMemory(), math.MaxInt64))) //nolint:gosec // it fits now
	debug.SetMemoryLimit(limit)
	return limit
}

// leastReserve has room for the program's code, which is locked in memory and takes about 45 MiB.
const leastReserve = 60 << 20

// HeapLimitFor returns the garbage collector's limit for a process that may have so many bytes. It leaves a reserve for
// memory that Go doesn't count, and for growth during a collection.
func HeapLimitFor(memory int64) int64 {
	reserve := max(memory/10, leastReserve)
	return max(memory-reserve, memory/2)
}
