package proxy

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/protocol"
)

// copySession is the session of a client that catches up. Its numbers count what is sent, from the burst on.
type copySession struct {
	*session
	stream *controller.Stream
}

// catchesUp reports whether a client is a copy of a consumer. It has no session in the state, and can't resume.
func catchesUp(c clients.Client) bool { return c.Copy != 0 || c.Rights.Has(fsm.RightCatchUp) }

// followIntents waits until the bot's sessions have what a worker's IDENTIFY asks for. That may take ten seconds for
// each shard, so only the end of the connection bounds it.
func (c *conn) followIntents(client clients.Client, want *int64) *ending {
	cp := c.s.host.Copy(client)
	if cp == nil {
		return nil
	}
	cp.Contacted()
	if want == nil || *want < 0 {
		return nil
	}
	switch err := c.s.o.Backend.FollowIntents(c.ctx, client.Bot, discord.Intents(*want)); {
	case errors.Is(err, ErrIntentRefused):
		cp.Fail(err.Error())
		return closing(discord.CloseDisallowedIntents, err.Error())
	case err != nil:
		return reconnectElsewhere(err.Error())
	}
	return nil
}

// openCopy begins the session of a client that catches up.
func (c *conn) openCopy(ctx context.Context, sess *session, b *burst) *ending {
	cp := c.s.host.Copy(sess.client)
	err := error(nil)
	if sess.client.Copy == 0 {
		cp, err = c.s.host.Open(ctx, sess.client, sess.shard, sess.shards)
	} else if cp == nil {
		return closing(discord.CloseAuthenticationFailed, "this worker process has been stopped")
	}
	if err != nil {
		return c.refusal(ctx, fsm.Result{Code: fsm.Conflict, Msg: err.Error()}, nil)
	}
	c.viewBot(sess, func(bot *fsm.Bot) {
		sess.userShard = bot.Teller()
		b.application = bot.Application
		sess.self = bot.Cache().SelfID()
	})
	id := protocol.Identify{Shard: sess.shard, Shards: sess.shards, Intents: sess.intents, Passes: sess.passes}
	stream, guilds, err := cp.Begin(ctx, id)
	if err != nil {
		return c.refusal(ctx, fsm.Result{Code: fsm.Conflict, Msg: err.Error()}, nil)
	}
	context.AfterFunc(c.ctx, stream.Close)
	c.stream.Store(stream)
	c.supervised.Store(sess.client.Copy != 0)
	sess.mode = &copySession{session: sess, stream: stream}
	b.frozen = guilds
	b.list(sess)
	b.sid, b.last = newSID(), b.size(sess)
	return nil
}

func (s *copySession) start(c *conn) {
	if s.client.Copy != 0 {
		c.self = c.direct
		c.cork.setTimeout(workerTimeout)
		c.awaitHeartbeat()
	}
}

func (s *copySession) send(c *conn) <-chan struct{} {
	items, wake, over := s.stream.Take()
	if over {
		c.end(dropped("this client was stopped, or another client has taken over its events"))
		return always
	}
	if c.status != nil {
		c.updatePresence(c.status)
	}
	if len(items) > 0 {
		c.batch(func() {
			for _, it := range items {
				s.sendItem(c, it)
			}
		})
	}
	return wake
}

func (s *copySession) sendItem(c *conn, it protocol.Item) {
	if it.Entry == nil {
		ping := strconv.AppendUint(nil, it.Ping, 10)
		if c.ws.WriteControl(websocket.PingMessage, ping, time.Now().Add(writeTimeout)) != nil {
			c.lost()
		}
		return
	}
	d, _ := s.content(it.Entry)
	if protocol.ForRequester(it.Type) {
		var mine bool
		d, mine = c.asked.answer(it.Type, d)
		if !mine {
			return
		}
	}
	if it.Tag != nil {
		d = jsonscan.Merge(nil, d, append(append([]byte(`{"botnode":`), it.Tag...), '}'), nil)
	}
	s.lastS++
	c.dispatch(it.Type, s.lastS, &body{d: d})
}

// updatePresence sets the presence. That of a copy waits until the copy has taken over: libraries identify with an
// empty one.
func (c *conn) updatePresence(set command) {
	c.status = nil
	if stream := c.stream.Load(); stream != nil {
		if serves, _ := stream.Serves(); !serves {
			c.status = set
			return
		}
	}
	c.enqueue(set)
}

// mayUpdateVoice is false for a standby, and for a copy while another one is in a voice channel of the guild.
func (c *conn) mayUpdateVoice(guild discord.Snowflake, d []byte) bool {
	stream := c.stream.Load()
	return stream == nil || stream.UpdateVoice(guild, d)
}

// pong passes the answer to a ping on to the copy. It runs in the reader.
func (c *conn) pong(text string) error {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && c.stream.Load() != nil {
		c.stream.Load().Pong(n)
	}
	return nil
}

// HandOver has the workers that `botnode run` runs through this node replaced at other nodes, and waits for that.
// Call it while the node is still in its cluster.
func (s *Server) HandOver(ctx context.Context) { s.host.HandOver(ctx) }

// contact returns nil while the node is in contact with its cluster. Workers go on while their node prepares to stop.
func (s *Server) contact() error {
	if err := s.o.Backend.Serving(); !errors.Is(err, ErrLeaving) {
		return err
	}
	if !s.o.Backend.Fresh() {
		return errors.New("this node has had no recent contact with the cluster's leader")
	}
	return nil
}
