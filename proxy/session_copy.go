package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/gorilla/websocket"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/worker/controller"
	"github.com/botnode/botnode/worker/protocol"
)

// copySession is the session of a client that catches up: see catchesUp. Its events come from package
// worker/controller, where the client is called a copy. Its sequence numbers simply count the events that are sent.
type copySession struct {
	*session
	stream *controller.Stream
	tagged []byte // the buffer for the payloads of one batch of items
}

// catchesUp reports whether a client gets the events that it has missed while it wasn't running. That is so for a
// worker, which is a bot that botnode runs, and for a key with the right "catchup". Such a client has no session in the
// replicated state, and can't resume.
func catchesUp(c clients.Client) bool { return c.Copy != 0 || c.Rights.Has(fsm.RightCatchUp) }

// followIntents waits until the bot's own sessions at Discord have the intents that a worker's IDENTIFY asks for. That
// may take ten seconds for each shard, so the wait has no timeout, and ends only with the connection.
func (c *conn) followIntents(client clients.Client, want *int64) *ending {
	cp := c.s.host.Copy(client)
	if cp == nil {
		return nil
	}
	cp.NoteLogin()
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
		b.newest = bot.Cache().Freeze()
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
	b.findGuilds(sess)
	b.sid = newSID()
	b.last = b.size(sess)
	return nil
}

// start implements mode. A worker gets its own resume address, and much longer timeouts.
func (s *copySession) start(c *conn) {
	if s.client.Copy != 0 {
		c.resumeURL = c.workerResumeURL
		c.cork.setTimeout(workerTimeout)
		c.awaitHeartbeat()
	}
}

// send implements mode.
func (s *copySession) send(c *conn) <-chan struct{} {
	items, wake, over := s.stream.Take()
	if over {
		c.end(dropped("this client was stopped, or another client has taken over its events"))
		return always
	}
	if c.pendingPresence != nil {
		c.updatePresence(c.pendingPresence)
	}
	if len(items) > 0 {
		c.batch(func() {
			for _, it := range items {
				s.sendItem(c, it)
			}
		})
		s.tagged = nil // it may have the size of a large guild
	}
	return wake
}

// sendItem sends an event, or the WebSocket ping by which the controller learns how far the client has read.
func (s *copySession) sendItem(c *conn, it protocol.Item) {
	if it.Entry == nil {
		ping := strconv.AppendUint(nil, it.Ping, 10)
		if c.ws.WriteControl(websocket.PingMessage, ping, time.Now().Add(writeTimeout)) != nil {
			c.writeFailed()
		}
		return
	}
	if it.Type == discord.EventGuildCreate { // a session of the client's own would be new, and so would its limit
		delete(c.asked.listedAt, it.Guild)
	}
	d, _ := s.content(it.Entry)
	if protocol.ForRequester(it.Type) {
		var mine bool
		d, mine = c.takeMemberAnswer(it.Type, d)
		if !mine {
			return
		}
	}
	if it.Tag != nil {
		s.tagged = appendTagged(s.tagged[:0], d, it.Tag)
		d = s.tagged
	}
	s.lastS++
	c.dispatch(it.Type, s.lastS, &body{d: d})
}

// appendTagged appends a payload with the further field "botnode". It doesn't scan a payload of the usual form: if that
// had such a field already, the libraries would take the last one.
func appendTagged(dst, d, tag []byte) []byte {
	fields, isClosed := bytes.CutSuffix(d, []byte("}"))
	if !isClosed || !bytes.HasPrefix(fields, []byte(`{"`)) {
		return jsonscan.Merge(dst, d, fmt.Appendf(nil, `{"botnode":%s}`, tag), nil)
	}
	dst = append(dst, fields...)
	dst = append(dst, `,"botnode":`...)
	dst = append(dst, tag...)
	return append(dst, '}')
}

// updatePresence queues the command that sets the presence. For a client that catches up, the command waits until the
// client has taken over from its predecessor, because libraries identify with an empty presence.
func (c *conn) updatePresence(set command) {
	c.pendingPresence = nil
	if c.sess.client.IsExec { // the presence is the worker's
		return
	}
	if stream := c.stream.Load(); stream != nil {
		if serves, _ := stream.Serves(); !serves {
			c.pendingPresence = set
			return
		}
	}
	c.enqueue(set)
}

// mayUpdateVoice reports whether a Voice State Update goes on to Discord now. It doesn't for a standby, nor while
// another process of the same worker is in a voice channel of the guild.
func (c *conn) mayUpdateVoice(guild discord.Snowflake, d []byte) bool {
	if c.sess.client.IsExec { // it would take the worker out of its channel, and get no event in return
		return false
	}
	stream := c.stream.Load()
	return stream == nil || stream.UpdateVoice(guild, d)
}

// pong passes the client's answer to a WebSocket ping on to the controller. It runs in the reader goroutine.
func (c *conn) pong(text string) error {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil && c.stream.Load() != nil {
		c.stream.Load().Pong(n)
	}
	return nil
}

// HandOver moves the workers that `botnode run` runs through this node to other nodes, and waits until that is done.
// Call it while the node is still in its cluster.
func (s *Server) HandOver(ctx context.Context) { s.host.HandOver(ctx) }

// Deliver takes what another node's server has sent with Options.CallNode.
func (s *Server) Deliver(request []byte) error { return s.host.Deliver(request) }

// contact returns nil while the node is in contact with its cluster. Unlike Backend.Serving, it also does so for a node
// that is preparing to stop, because workers go on there.
func (s *Server) contact() error {
	if err := s.o.Backend.Serving(); !errors.Is(err, ErrLeaving) {
		return err
	}
	if !s.o.Backend.Fresh() {
		return errors.New("this node has had no recent contact with the cluster's leader")
	}
	return nil
}
