package proxy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/pause"
)

// Reasons why an IDENTIFY waits for the bot. READY lists the bot's guilds, and a library takes a GUILD_CREATE of any
// other guild for an invitation. So READY waits until Discord has listed all of them to the cluster.
var (
	// errNoSelf means that the bot has had no READY of its own yet.
	errNoSelf = errors.New("the bot has not connected to Discord yet; reconnect later")
	// errNoSession means that a shard that may share guilds with the client has no session now. The guilds
	// of its last session are known.
	errNoSession = errors.New("one of the bot's shards has no gateway session")
)

// awaitBot waits until the cache has the bot's own user, which READY carries, and the guilds of every
// shard of the bot that may share guilds with the session.
//
// It also waits for a shard that has lost its session, since that shard's next session ends the clients'
// sessions; but a timeout there rejects no client. It doesn't wait for a parked shard.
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

// awaitGuilds waits for guilds that Discord has listed but not sent yet, as long as they keep arriving, so that the
// client gets them all right after READY. Guilds in an outage never arrive, and look no different. The client gets a
// GUILD_DELETE that marks them unavailable, so it expects their later GUILD_CREATE.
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
	for since := time.Now(); len(missing) > 0 && time.Since(since) < c.s.o.times.pause; {
		if pause.For(ctx, pollEvery) != nil {
			return
		}
		before := len(missing)
		c.viewBot(sess, func(b *fsm.Bot) {
			left := missing[:0]
			for _, guild := range missing {
				if unavailable, in := b.Cache().Home(guild); unavailable && in {
					left = append(left, guild)
				}
			}
			missing = left
		})
		if len(missing) < before {
			since = time.Now()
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
