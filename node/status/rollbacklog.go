package status

import (
	"fmt"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
)

// RollbackLog logs that the cluster has rolled a release back, or would have to and can't. The replicated state takes
// that step by itself, and has no log. The zero value is ready for use.
type RollbackLog struct {
	seen map[string]trialOutcome // by bot
}

// trialOutcome has the ID of the release that was rolled back, and of the one that stays despite its crashes, or 0.
type trialOutcome struct{ rolledBack, stays uint64 }

// Look logs what has changed since its last call for the bot. The first call logs nothing, since what it finds didn't
// happen now.
func (l *RollbackLog) Look(log *zap.Logger, s *fsm.State, b *fsm.Bot) {
	rs := &b.Releases
	failed, _ := rs.Get(rs.RolledBack)
	now := trialOutcome{rolledBack: failed.ID}
	noFallback := b.NoFallback(s.Rules)
	if current, _ := rs.Get(rs.Current); noFallback != "" && current.Crashes >= fsm.TrialCrashes {
		now.stays = current.ID
	}
	before, known := l.seen[b.Name]
	if l.seen == nil {
		l.seen = make(map[string]trialOutcome)
	}
	l.seen[b.Name] = now
	if !known {
		return
	}
	if now.rolledBack != 0 && now.rolledBack != before.rolledBack {
		log.Warn(fmt.Sprintf("release %d has failed, and was rolled back to %s", failed.Number,
			codeName(describeRelease(b, rs.Current))),
			zap.String("code", "release_rolled_back"), zap.String("bot", b.Name), zap.Stringer("state", failed.State))
	}
	if now.stays != 0 && now.stays != before.stays {
		log.Warn(fmt.Sprintf("release %d keeps crashing, but isn't rolled back, because %s", rs.Current, noFallback),
			zap.String("code", "release_not_rolled_back"), zap.String("bot", b.Name))
	}
}

// codeName names the code that a worker runs. r is nil if that code is no release.
func codeName(r *api.WorkerRelease) string {
	if r == nil {
		return "the code in the nodes' own folders"
	}
	return r.String()
}
