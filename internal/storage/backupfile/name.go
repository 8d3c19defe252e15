package backupfile

import (
	"crypto/sha256"
	"encoding/hex"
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

var (
	anyName   = regexp.MustCompile(`^botnode-([\w-]+)-\d+-\d{8}T\d{6}Z\.backup$`)
	shortName = regexp.MustCompile(`^b[0-9a-f]{6}$`)
)

// ClusterOf returns the cluster in a backup's file name, or "" for any other name.
func ClusterOf(name string) string {
	if m := anyName.FindStringSubmatch(name); m != nil {
		return m[1]
	}
	return ""
}

// ShortName returns the name that users type for the backup with this file name. It begins with a letter, so that it
// is never taken for a time such as 2d.
func ShortName(file string) string {
	sum := sha256.Sum256([]byte(file))
	return "b" + hex.EncodeToString(sum[:3])
}

// IsName reports whether a text has the form of a backup's file name, or of a ShortName.
func IsName(text string) bool { return anyName.MatchString(text) || shortName.MatchString(text) }
