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

// OnDemand returns the value for no global limit until any node gets a global 429, and for perSecond from then on. It
// is for an address that may or may not be a relay to Discord.
func OnDemand(perSecond int) int { return -perSecond }

// SetGlobalPerSecond changes the global limit of the whole cluster. All nodes
// must be told; while they differ, the leader decides.
func (c *Cluster) SetGlobalPerSecond(n int) {
	c.here.mu.Lock()
	defer c.here.mu.Unlock()
	c.setting = n
	c.applyLimit(time.Now())
}

// noteGlobal records that this node or another has got a global 429, if seen is true. Tells and their answers
// pass that on, so it outlives a leader.
func (c *Cluster) noteGlobal(seen bool, now time.Time) {
	if !seen || c.sawGlobal {
		return
	}
	c.sawGlobal = true
	c.applyLimit(now)
	if c.setting < 0 && c.o.Logger != nil {
		c.o.Logger.Warn(
			"hit Discord's global rate limit; the cluster now limits itself to Discord's default request rate. "+
				"If Discord has granted the bot a higher limit, set rest_per_second", zap.Int("per_second", c.limit))
	}
}

func (c *Cluster) applyLimit(now time.Time) {
	switch {
	case c.setting >= 0:
		c.limit = c.setting
	case c.sawGlobal:
		c.limit = -c.setting
	default:
		c.limit = Unlimited
	}
	c.setLanes(now)
}
