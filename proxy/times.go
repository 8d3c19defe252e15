package proxy

import "time"

// times are the server's timeouts.
type times struct {
	// identify is how long a connection may be without a session, even if it sends heartbeats. It equals
	// the time allowed for the first heartbeat. Libraries may delay a shard's IDENTIFY until its turn, but
	// our Get Gateway Bot tells them not to.
	identify time.Duration
	// serve is how long an IDENTIFY or RESUME waits for this node to be in contact with its cluster, and to know the
	// bot. Libraries give up on READY after 15 seconds.
	serve time.Duration
	// guilds is how much longer an IDENTIFY waits in all for guilds that Discord has listed but not sent yet. pause is
	// how long it waits for the next of these guilds.
	guilds, pause time.Duration
	// begin is how long a client may take to read READY and the guilds.
	begin time.Duration
	// finish is how long requests in flight may take when the server closes.
	finish time.Duration
	// warmup is how long a client that catches up, and has no add-on to say when it is ready, gets to handle its guilds
	// before it is sent events. discord.py takes 2 seconds.
	warmup time.Duration
}

// usualTimes are the defaults.
var usualTimes = times{
	identify: 45 * time.Second, serve: 10 * time.Second, guilds: 3 * time.Second, pause: time.Second,
	begin: 3 * time.Minute, finish: 5 * time.Second, warmup: 2500 * time.Millisecond,
}
