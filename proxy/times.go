package proxy

import "time"

// times are the server's timeouts.
type times struct {
	// identify is how long a connection may be without a session, even if it sends heartbeats. It equals
	// the time allowed for the first heartbeat. Libraries may delay a shard's IDENTIFY until its turn, but
	// our Get Gateway Bot tells them not to.
	identify time.Duration
	// serve is how long an IDENTIFY or RESUME waits for this node to be fresh and to know the bot.
	// Libraries give up on READY after 15 seconds.
	serve time.Duration
	// guilds is how much longer an IDENTIFY waits for guilds that are listed but haven't arrived, and
	// pause how long it waits for each next one.
	guilds, pause time.Duration
	// begin is how long a client may take to read READY and the guilds.
	begin time.Duration
	// finish is how long requests in flight may take when the server closes.
	finish time.Duration
	// warmup is how long a library that catches up without an add-on gets for its guilds. discord.py takes 2 seconds.
	warmup time.Duration
}

// usualTimes are the defaults.
var usualTimes = times{
	identify: 45 * time.Second, serve: 10 * time.Second, guilds: 3 * time.Second, pause: time.Second,
	begin: 3 * time.Minute, finish: 5 * time.Second, warmup: 2500 * time.Millisecond,
}
