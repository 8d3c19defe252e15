package protocol

import "github.com/botnode/botnode/discord"

// Discord may take a privileged intent away from a running bot. The owner then identifies without that intent. The
// configuration still has the intent, so the leader announces a successor (a second session, which takes over) as after
// any change of intents. The successor asks for all configured intents, once an hour, and so brings the intent back
// when Discord allows it.

// allowedIntents returns the configured intents without those that Discord has refused.
func (o *Owner) allowedIntents() uint64 { return o.view.Intents &^ o.withheld }

// Withheld returns the configured intents that the shard does without because Discord refuses them.
func (o *Owner) Withheld() discord.Intents {
	if o.view.SID == "" {
		return discord.Intents(o.withheld)
	}
	return discord.Intents(o.withheld &^ o.view.Begun)
}

// withholdIntents notes the intents because of which Discord has closed a connection, and reports whether another
// IDENTIFY, without them, is worth a session start. A shard that has never had a session doesn't try again, so that
// whoever sets up a bot learns at once that an intent is switched off at Discord.
func (o *Owner) withholdIntents(in Closed, c *conn) bool {
	asked := c.intents
	if c == &o.conn && c.sid != "" {
		asked = o.view.Begun
	}
	asked &= uint64(discord.IntentsPrivileged)
	if !in.Disallowed || asked == 0 || o.view.Sessions == 0 {
		return false
	}
	refused := asked & uint64(in.Denied)
	if refused == 0 && c.sid == "" {
		refused = asked // the application's flags don't say which intent is refused
	}
	o.withheld |= refused
	return true
}

// successorIntents returns the intents that a successor asks for. A successor for a new shard of a growing bot leaves
// out the refused intents, since the bot has to grow even while it lacks one.
func (o *Owner) successorIntents() uint64 {
	if o.next.to != o.Shard {
		return o.allowedIntents()
	}
	return o.view.Intents
}
