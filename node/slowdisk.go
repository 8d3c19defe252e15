package node

import (
	"context"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/consensus"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

const (
	// diskCheckEvery is how often a node looks at how long its appends take.
	diskCheckEvery = time.Second
	// A slow disk has recovered when it has had no slow append for diskRecovery. That time doubles each time that the
	// disk is slow again within diskRelapse, up to maxDiskRecovery, so that the bots don't follow it back and forth.
	diskRecovery    = 30 * time.Second
	diskRelapse     = 10 * time.Minute
	maxDiskRecovery = 32 * diskRecovery
)

// diskVerdict decides for how long the cluster avoids this node because of its disk.
type diskVerdict struct {
	isSlow    bool
	changedAt time.Time     // when isSlow last changed; zero if it never has
	recovery  time.Duration // how long the disk has to be quick
}

func (v *diskVerdict) markSlow(now time.Time) {
	if now.Sub(v.changedAt) > diskRelapse {
		v.recovery = diskRecovery
	} else {
		v.recovery = min(2*v.recovery, maxDiskRecovery)
	}
	v.isSlow = true
	v.changedAt = now
}

// update takes new measurements. Only appends prove a recovery, not the time that passes without any.
func (v *diskVerdict) update(now time.Time, d consensus.Disk) {
	quickFor := min(d.LastAppend.Sub(d.LastSlow), d.LastAppend.Sub(v.changedAt))
	switch {
	case d.IsSlow && !v.isSlow:
		v.markSlow(now)
	case v.isSlow && d.WasQuick && quickFor >= v.recovery:
		v.isSlow = false
		v.changedAt = now
	}
}

// watchDisk keeps this node's fsm.State.HasSlowDisk up to date, until ctx ends.
func (n *Node) watchDisk(ctx context.Context) {
	var (
		verdict   diskVerdict
		hasWarned bool
	)
	pause.Every(ctx, diskCheckEvery, func(now time.Time) {
		mayReport := !n.member.CatchingUp() // until then the state may have a report that was taken back long ago
		isReported := false
		if mayReport {
			n.View(func(s *fsm.State) { isReported = s.HasSlowDisk(n.o.ID) })
		}
		if isReported && verdict.changedAt.IsZero() { // by an earlier process
			verdict.markSlow(now)
		}
		disk := n.raft.Load().Disk()
		verdict.update(now, disk)
		if took := disk.SlowWrite(); took > 0 && !hasWarned {
			n.log.Warn("this node's disk is slow", zap.String("code", "disk_slow"), zap.Duration("write", took))
			hasWarned = true
		} else if hasWarned && took == 0 && !verdict.isSlow {
			n.log.Info("this node's disk is quick again")
			hasWarned = false
		}
		// An idle cluster writes nothing, so a report is repeated in order to have an append to measure.
		isInDoubt := verdict.isSlow || !disk.WasQuick
		isIdle := disk.Waiting == 0 && now.Sub(disk.LastAppend) > diskCheckEvery
		if mayReport && (verdict.isSlow != isReported || (isInDoubt && isIdle)) {
			n.reportDisk(ctx, verdict.isSlow)
		}
	})
}

// reportDisk commits the verdict. The next check repeats a failure.
func (n *Node) reportDisk(ctx context.Context, isSlow bool) {
	ctx, cancel := context.WithTimeout(ctx, diskCheckEvery)
	defer cancel()
	if _, err := n.Command(ctx, &fsm.ReportSlowDisk{Node: n.self, IsSlow: isSlow}); err != nil {
		n.log.Debug("failed to report whether this node's disk is slow", zap.Error(err))
	}
}
