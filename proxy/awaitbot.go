package proxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// Reasons why a client's IDENTIFY has to wait for the bot's own connection to Discord. The client's READY lists the
// bot's guilds, and a library takes a GUILD_CREATE of any other guild for an invitation. So READY waits until Discord
// has listed all guilds to the cluster.
var (
	// errNoSelf means that the bot has had no READY of its own yet.
	errNoSelf = errors.New("the bot has not connected to Discord yet; reconnect later")
	// errNoSession means that one of the bot's shards, which may have guilds of the client, has no session at Discord
	// now. The guilds of that shard's last session are known.
	errNoSession = errors.New("one of the bot's shards has no gateway session")
)

// awaitBot waits until the cache has the bot's own user, which READY carries, and the guilds of every
// shard of the bot that may share guilds with the session. It returns nil if the session may begin.
//
// It also waits for a shard that has lost its session at Discord, since that shard's next session would end the
// client's. If only that wait times out, the session begins all the same. It doesn't wait for a parked shard, which is
// one that an operator has disconnected.
func (c *conn) awaitBot(ctx context.Context, sess *session) *ending {
	err := poll(ctx, c.s.o.times.serve, func() (err error) {
		err = errNoSelf
		c.s.o.Backend.View(func(st *fsm.State) {
			if b := st.Bot(sess.client.Bot); b != nil && len(b.Cache().Self()) > 0 {
				err = whyNotReady(b, &sess.filter)
			}
		})
		return err
	})
	if err != nil && !errors.Is(err, errNoSession) {
		return reconnectElsewhere(err.Error())
	}
	return nil
}

// whyNotReady returns why a session can't begin yet, or nil.
func whyNotReady(b *fsm.Bot, f *filter) (err error) {
	for _, sh := range b.Shards() {
		if sh.Parked || !sh.Key.Shares(uint32(f.shard), uint32(f.shards)) {
			continue
		}
		switch {
		case sh.Sessions == 0:
			return fmt.Errorf("shard %d of the bot has not connected to Discord yet, so its guilds are unknown; "+
				"reconnect later", sh.Key.Index)
		case sh.SID == "":
			err = errNoSession
		}
	}
	return err
}

// awaitAllGuilds makes a worker's first login wait for the guilds of all shards, for as long as they keep arriving. All
// of the worker's shards begin at the same position of the journal. A guild that arrived after that position would be
// unavailable to the program's ready listener, and would wait in the journal, at several times its size in the cache.
func (c *conn) awaitAllGuilds(bot string) {
	c.awaitArrivals(c.ctx, func() (arrived, missing int) {
		c.viewState(bot, func(_ *fsm.State, b *fsm.Bot) {
			if !b.WorkerHasBegun() {
				arrived = b.Cache().GuildsAvailable()
				missing = b.Cache().GuildsIn() - arrived
			}
		})
		return arrived, missing
	})
}

// awaitGuilds waits for guilds that Discord has listed but not sent yet, so that the client gets them all right after
// READY. It stops waiting when no more of them arrive: a guild in an outage never arrives, and can't be told from a
// late one. For each guild that is still missing, the client gets a GUILD_DELETE that marks it as unavailable, and so
// expects its GUILD_CREATE later.
func (c *conn) awaitGuilds(ctx context.Context, sess *session) {
	ctx, cancel := context.WithTimeout(ctx, c.s.o.times.guilds)
	defer cancel()
	var missing []discord.Snowflake
	c.viewBot(sess, func(b *fsm.Bot) {
		b.Cache().HomeGuilds(func(guild discord.Snowflake, unavailable bool) bool {
			if unavailable && sess.owns(guild) {
				missing = append(missing, guild)
			}
			return true
		})
	})
	awaited := len(missing)
	c.awaitArrivals(ctx, func() (int, int) {
		c.viewBot(sess, func(b *fsm.Bot) {
			missing = slices.DeleteFunc(missing, func(guild discord.Snowflake) bool {
				unavailable, in := b.Cache().Home(guild)
				return !unavailable || !in
			})
		})
		return awaited - len(missing), len(missing)
	})
}

// awaitArrivals polls until no guild is missing, or no more arrive. Only a new maximum of arrived guilds counts as
// progress, so that guilds which keep entering and leaving an outage can't prolong the wait. The number of missing
// guilds doesn't show progress, since the READY of a further shard raises it.
func (c *conn) awaitArrivals(ctx context.Context, count func() (arrived, missing int)) {
	mostArrived := 0
	for roseAt := time.Now(); ; {
		arrived, missing := count()
		if arrived > mostArrived {
			mostArrived = arrived
			roseAt = time.Now()
		}
		isOver := missing == 0 || time.Since(roseAt) >= c.s.o.times.pause
		if isOver || pause.For(ctx, pollEvery) != nil {
			return
		}
	}
}

// viewBot calls f with the session's bot, if the bot exists.
func (c *conn) viewBot(sess *session, f func(b *fsm.Bot)) {
	c.viewState(sess.client.Bot, func(_ *fsm.State, b *fsm.Bot) { f(b) })
}

// viewState calls f with the state and a bot, if the bot exists.
func (c *conn) viewState(bot string, f func(st *fsm.State, b *fsm.Bot)) {
	c.s.o.Backend.View(func(st *fsm.State) {
		if b := st.Bot(bot); b != nil {
			f(st, b)
		}
	})
}
