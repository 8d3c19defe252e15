package proxy

import (
	"context"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/worker/protocol"
)

// execSession is the session of an exec, which is one run of an operator's command, such as a script that logs in to
// register slash commands. It gets READY, the guilds, and the members that it asks for. It gets no events, so that a
// script which shares the bot's listeners answers nobody a second time. The state has no record of it.
type execSession struct {
	*session
	next uint64 // the position in the journal from which to look for Discord's answers to requests for members
}

// NewExecKey returns the key for an exec. It is valid only at this node, and until revoke is called.
func (s *Server) NewExecKey(ctx context.Context, bot string) (key string, revoke func()) {
	return s.host.NewExecKey(ctx, bot)
}

// openExec begins the session of an exec.
func (c *conn) openExec(_ context.Context, sess *session, b *burst) *ending {
	c.viewBot(sess, func(bot *fsm.Bot) {
		sess.mode = &execSession{session: sess, next: bot.LastPos + 1}
		sess.userShard = bot.Teller()
		sess.self = bot.Cache().SelfID()
		b.application = bot.Application
		b.frozen = bot.Cache().Freeze()
	})
	if b.frozen == nil {
		return notStarted()
	}
	b.findGuilds(sess)
	b.sid = newSID()
	b.last = b.size(sess)
	return nil
}

// start implements mode. An exec connects as a worker does.
func (*execSession) start(c *conn) { c.resumeURL = c.workerResumeURL }

// send implements mode.
func (s *execSession) send(c *conn) <-chan struct{} {
	changed := c.s.o.Backend.Changed() // before the read, so that no change is missed
	var entries []*fsm.Entry
	c.viewBot(s.session, func(b *fsm.Bot) { entries = page(b, s.next) })
	for _, e := range entries {
		s.next = e.Pos + 1
		if !protocol.ForRequester(e.Type) {
			continue
		}
		if d, mine := c.takeMemberAnswer(e.Type, e.Raw); mine {
			s.lastS++
			c.dispatch(e.Type, s.lastS, &body{d: d})
		}
	}
	if len(entries) > 0 {
		return always
	}
	return changed
}
