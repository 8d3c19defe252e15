package shard

import (
	"encoding/json"
	"time"

	"go.uber.org/zap"

	"github.com/botnode/botnode/shard/protocol"
)

// permitWait is the leader's answer to a request for a permit.
type permitWait struct {
	MS int64 `json:"wait_ms,omitempty"` // least wait until a permit
}

// longWait is the wait for a permit, in multiples of Timing.Identify, above which a warning is logged.
const longWait = 2

// askPermit asks the leader for a permit to IDENTIFY, and notes how long the leader says that it will take.
func (ol *ownerLoop) askPermit(msg message) {
	ol.call("", msg, func(answer []byte) {
		var wait permitWait
		if json.Unmarshal(answer, &wait) != nil {
			return
		}
		d := time.Duration(wait.MS) * time.Millisecond
		next := ol.m.now() + d
		before := protocol.Time(ol.permitAt.Swap(int64(next)))
		if d > longWait*ol.m.o.Timing.Identify && next > before+time.Second { // warn only once for each wait
			ol.log.Warn(
				"delaying the shard's login (IDENTIFY): its logins keep failing, or Discord's daily limit is used up",
				zap.String("code", "identify_paused"), zap.Duration("in", d.Round(time.Second)))
		}
	})
}

// nextTry returns the time of a disconnected shard's next attempt, or zero if that is now or unknown.
func (ol *ownerLoop) nextTry() time.Time {
	at := ol.owner.NextTry(ol.m.now(), protocol.Time(ol.permitAt.Load()))
	if at == 0 {
		return time.Time{}
	}
	return ol.m.wall(at)
}
