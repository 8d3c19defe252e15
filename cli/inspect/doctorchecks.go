package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/cli/terminal"
)

// Thresholds for findings.
const (
	// Join tokens, schedules and event ages depend on clocks; certificates tolerate an hour.
	maxClockSkew    = 2 * time.Second
	slowSync        = 25 * time.Millisecond
	minFreeBytes    = 1 << 30 // bytes
	minFreePercent  = 5
	minCertValidity = 21 * 24 * time.Hour
	maxLag          = 1000
)

// checkNodes turns what the nodes have measured about themselves into results of `botnode doctor`. It does no I/O.
func checkNodes(nodes []api.Examination, now time.Time) (out []DoctorCheck) {
	bad := func(name, hint, format string, args ...any) {
		out = append(out, DoctorCheck{Name: name, Message: fmt.Sprintf(format, args...), Hint: hint})
	}
	ok := func(name, format string, args ...any) {
		out = append(out, DoctorCheck{Name: name, OK: true, Message: fmt.Sprintf(format, args...)})
	}
	apart := 0.0
	slowest := api.Examination{SyncMS: -1}
	for _, n := range nodes {
		if n.Error != "" {
			bad("reachable", "check that the node is running and its --cluster-addr is reachable",
				"node %s can't be checked: %s", n.ID, n.Error)
			continue
		}
		if off := max(n.ClockAheadMS, -n.ClockAheadMS) - n.ClockWithinMS; off > apart {
			apart = off
		}
		if n.SyncMS > slowest.SyncMS {
			slowest = n
		}
		checkNode(n, nodes, now, bad)
	}
	if apart > float64(maxClockSkew.Milliseconds()) {
		bad("clock", "run a time service on every node (chrony, systemd-timesyncd)",
			"the nodes' clocks are %.1f s apart", apart/1000)
	} else if len(nodes) > 1 {
		ok("clock", "the nodes' clocks are at most %.0f ms apart", apart)
	}
	if slowest.SyncMS < 0 { // no node could time a write
		return append(out, checkLogStores(nodes)...)
	}
	if took := time.Duration(slowest.SyncMS * 1e6); took > slowSync {
		bad("fsync", "a slow disk delays every event: move --data-dir to a faster disk",
			"the disk of %s takes %s for a synced write of 4 KiB", slowest.ID, took.Round(10*time.Microsecond))
	} else {
		ok("fsync", "a synced write of 4 KiB takes at most %s (slowest node: %s)",
			took.Round(10*time.Microsecond), slowest.ID)
	}
	return append(out, checkLogStores(nodes)...)
}

// checkLogStores says where the nodes keep their logs, and what that costs.
func checkLogStores(nodes []api.Examination) (out []DoctorCheck) {
	for _, store := range []struct{ name, text string }{
		{"wal", "%s: the Raft log is in a WAL (a write-ahead log, the faster of the two storage engines)"},
		{"bolt", "%s: the Raft log is in bbolt (slower than --log-store wal, but readable with bbolt's tools)"},
	} {
		var ids []string
		for _, n := range nodes {
			if n.LogStore == store.name {
				ids = append(ids, n.ID)
			}
		}
		if len(ids) > 0 {
			message := fmt.Sprintf(store.text, strings.Join(ids, ", "))
			out = append(out, DoctorCheck{Name: "log_store", OK: true, Message: message})
		}
	}
	return out
}

func checkNode(
	n api.Examination, nodes []api.Examination, now time.Time, bad func(name, hint, format string, args ...any),
) {
	if n.AwaitsState {
		bad("join", "wait: a large state takes a while. If nothing changes, "+
			"search the leader's log for snapshot_damaged and snapshot_failed",
			"node %s has not received the cluster's state from the leader yet", n.ID)
		nodes = nil // it doesn't know whom to connect to
	}
	if off := unreached(n.Linked, n.ID, nodes); off != "" {
		bad("tcp", "open the cluster port for TCP between all nodes", "node %s has no TCP connection to %s", n.ID, off)
	}
	if off := unreached(n.Gossips, n.ID, nodes); off != "" {
		bad("udp", "open the cluster port for UDP between all nodes",
			"node %s receives no gossip (UDP heartbeats) from %s", n.ID, off)
	}
	freeSpaceKnown := n.FreeBytes >= 0
	if freeSpaceKnown && n.SyncMS < 0 {
		bad("disk", "check whether the disk is full or read-only", "node %s can't write to its --data-dir", n.ID)
	}
	nearlyFull := n.FreeBytes < minFreeBytes || n.FreePercent < minFreePercent
	if freeSpaceKnown && nearlyFull {
		free := terminal.BytesText(uint64(n.FreeBytes)) //nolint:gosec // checked
		bad("disk", "free up disk space: a node stops when its disk is full",
			"the disk of %s has %s left (%.0f %%)", n.ID, free, n.FreePercent)
	}
	if n.Lag > maxLag {
		bad("lag", "wait for the node to catch up; if it doesn't, its disk may be too slow",
			"node %s is %d Raft log entries behind", n.ID, n.Lag)
	}
	if left := n.CertificateEnds.Sub(now); !n.CertificateEnds.IsZero() && left < minCertValidity {
		bad("certificate", "the certificate should have been renewed automatically: "+
			"search the node's log for trust_behind, and check the nodes' clocks",
			"the certificate of %s expires in %s", n.ID, left.Round(time.Hour))
	}
}

// unreached lists the nodes, other than self, that have answered the doctor but are missing from reached.
// A node that awaits the cluster's state isn't expected to be reached.
func unreached(reached []string, self string, nodes []api.Examination) string {
	var off []string
	for _, other := range nodes {
		if other.ID != self && other.Error == "" && !other.AwaitsState && !slices.Contains(reached, other.ID) {
			off = append(off, other.ID)
		}
	}
	return strings.Join(off, ", ")
}
