package rest

import (
	"time"

	"go.uber.org/zap"
)

// Values of a Cluster's global limit.
const (
	// DiscordsLimit is the limit of a bot that hasn't asked for more (topics/rate-limits.mdx, "Global Rate Limit").
	DiscordsLimit = 50
	// Unlimited is the value at and above which the global limit is not enforced.
	Unlimited = 1 << 20
)

// OnDemand returns a value for the global limit that means: no limit until any node gets a global 429, and perSecond
// from then on. It is for an API address that may be a simulator without limits, or a relay to Discord.
func OnDemand(perSecond int) int { return -perSecond }

// SetGlobalPerSecond changes the global limit of the whole cluster. It has to be called on all nodes. While their
// values differ, the leader's applies.
func (c *Cluster) SetGlobalPerSecond(n int) {
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	c.limitSetting = n
	c.applyLimit(time.Now())
}

// noteGlobal records that this node or another has got a global 429, if seen is true. A limit that was set with
// OnDemand applies from then on. The nodes pass the fact on in their updates and in the responses to them, so it isn't
// lost when the leader changes.
func (c *Cluster) noteGlobal(seen bool, now time.Time) {
	if !seen || c.sawGlobal {
		return
	}
	c.sawGlobal = true
	c.applyLimit(now)
	if c.limitSetting < 0 && c.o.Logger != nil {
		c.o.Logger.Warn(
			"hit Discord's global rate limit; the cluster now limits itself to Discord's default request rate. "+
				"If Discord has granted the bot a higher limit, set rest_per_second", zap.Int("per_second", c.limit))
	}
}

// applyLimit works out the global limit from the setting, and puts it into force.
func (c *Cluster) applyLimit(now time.Time) {
	switch {
	case c.limitSetting >= 0:
		c.limit = c.limitSetting
	case c.sawGlobal:
		c.limit = -c.limitSetting
	default:
		c.limit = Unlimited
	}
	c.setLanes(now)
}
