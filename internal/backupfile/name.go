package backupfile

import (
	"fmt"
	"regexp"
	"strconv"
	"time"
)

const nameTime = "20060102T150405Z"

// FileName returns the backup's file name. It includes the cluster, because clusters may share a folder.
func (h Header) FileName() string {
	return fmt.Sprintf("botnode-%s-%d-%s.backup", h.Cluster, h.Index, h.Created.UTC().Format(nameTime))
}

// Names reads the file names of one cluster's backups.
type Names struct{ scheme *regexp.Regexp }

// NamesOf returns the Names of a cluster.
func NamesOf(cluster string) Names {
	return Names{regexp.MustCompile(`^botnode-` + regexp.QuoteMeta(cluster) + `-(\d+)-(\d{8}T\d{6}Z)\.backup$`)}
}

// Parse returns the index and creation time in a backup's file name. ok is false for any other
// name.
func (n Names) Parse(name string) (index uint64, at time.Time, ok bool) {
	m := n.scheme.FindStringSubmatch(name)
	if m == nil {
		return 0, time.Time{}, false
	}
	index, bad := strconv.ParseUint(m[1], 10, 64)
	at, err := time.Parse(nameTime, m[2])
	return index, at, bad == nil && err == nil
}
