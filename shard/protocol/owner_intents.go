package protocol

import "github.com/botnode/botnode/discord"

// Discord may take a privileged intent away from a bot that runs. The owner then identifies without it. The
// configuration stays, so the leader announces a successor for the session as after any change of intents. That
// successor asks for everything, once an hour, and brings the intent back when Discord allows it.

// allowedIntents returns the configured intents without those that Discord has refused.
func (o *Owner) allowedIntents() uint64 { return o.view.Intents &^ o.withheld }

// Withheld returns the configured intents that the shard does without because Discord refuses them.
func (o *Owner) Withheld() discord.Intents {
	if o.view.SID == "" {
		return discord.Intents(o.withheld)
	}
	return discord.Intents(o.withheld &^ o.view.Begun)
}

// withholdIntents notes which intents Discord has closed a connection for, and reports whether another IDENTIFY is
// worth its session start. A shard that has never had a session stays refused: whoever sets up a bot should hear at
// once that a switch is off.
func (o *Owner) withholdIntents(in Closed, c *conn) bool {
	asked := c.intents
	if c == &o.conn && c.sid != "" {
		asked = o.view.Begun
	}
	asked &= uint64(discord.IntentsPrivileged)
	if !in.Disallowed || asked == 0 || o.view.Sessions == 0 || o.view.NoSuccessors {
		return false
	}
	refused := asked & uint64(in.Denied)
	if refused == 0 && c.sid == "" {
		refused = asked // the application's flags don't say which
	}
	o.withheld |= refused
	return true
}

// successorIntents returns what a successor asks for. A bot has to grow even while it lacks an intent.
func (o *Owner) successorIntents() uint64 {
	if o.next.to != o.Shard {
		return o.allowedIntents()
	}
	return o.view.Intents
}
