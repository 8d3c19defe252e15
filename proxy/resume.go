package proxy

import (
	"context"
	"encoding/json"
	"math/rand/v2"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
)

// resumeData is the d of an op 6 (events/gateway-events.mdx, "Resume").
type resumeData struct {
	Token string `json:"token"`
	SID   string `json:"session_id"`
	Seq   *int64 `json:"seq"`
}

// resume answers RESUME (op 6). The steps that may wait run outside the connection's loop.
func (c *conn) resume(d []byte) {
	var p resumeData
	if json.Unmarshal(d, &p) != nil {
		c.end(closing(discord.CloseDecodeError, "malformed RESUME payload"))
		return
	}
	c.phase = opening
	c.s.admission.busy(c.slot, true)
	c.runAsync(func(ctx context.Context) func() {
		client, refusal := c.authenticate(ctx, p.Token)
		if refusal != nil {
			return c.refused(refusal)
		}
		if p.Seq == nil {
			return c.refused(invalidSession()) // the client has received no event yet
		}
		// Such a client has no stored session. It identifies again, and then gets what it has missed.
		if catchesUp(client) {
			return c.refused(invalidSession())
		}
		sess, refusal := c.attach(ctx, client, &p)
		if refusal != nil {
			return c.refused(refusal)
		}
		return func() { c.start(sess, nil, live) }
	})
}

// attachTries bounds the tries of attach when it conflicts with another connection.
const attachTries = 5

// attach has the cluster assign a session to this connection. Once this node has applied that command, it
// has every event that other nodes sent to the client.
func (c *conn) attach(ctx context.Context, client clients.Client, p *resumeData) (*session, *ending) {
	cmd := &fsm.AttachClient{
		Bot: client.Bot, SID: p.SID, Conn: rand.Uint64(), Node: c.s.o.Backend.Self(),
		Until: c.s.o.Backend.Wall().Add(sessionLife).UnixMilli(),
	}
	for range attachTries {
		ofOtherKey := false
		res, err := c.s.o.Backend.Apply(ctx, func(st *fsm.State) fsm.Command {
			// Attach stays 0 if this node doesn't know the session (yet). No session has the Attach 0, so the command
			// then changes nothing, and its result only tells whether the session exists.
			cmd.Attach = 0
			if b := st.Bot(client.Bot); b != nil {
				if cs, ok := b.ClientSession(p.SID); ok {
					cmd.Attach = cs.Attach
					ofOtherKey = cs.Key != client.Name
				}
			}
			if ofOtherKey { // the session has to stay with its own client
				cmd.Attach = 0
			}
			return cmd
		})
		if err == nil {
			if res.Code == fsm.Old || ofOtherKey {
				return nil, invalidSession()
			}
			if res.Code == fsm.Conflict {
				continue
			}
		}
		if e := c.refusal(ctx, res, err); e != nil {
			return nil, e
		}
		return c.resumed(client, p, res.Version)
	}
	return nil, reconnectElsewhere("the session is being resumed on other connections; reconnect")
}

// resumed returns a session that has been attached to this connection, set to go on after the last event that its
// client has.
func (c *conn) resumed(client clients.Client, p *resumeData, attach uint64) (*session, *ending) {
	sess := &session{client: client, lastS: *p.Seq}
	var stored *storedSession
	outcome := fsm.ResumeLost
	c.viewState(client.Bot, func(st *fsm.State, b *fsm.Bot) {
		cs, ok := b.ClientSession(p.SID)
		if !ok {
			return
		}
		sess.filter = filter{shard: int(cs.Shard), shards: int(cs.Shards), intents: discord.Intents(cs.Intents)}
		stored = sess.store(&cs, attach, b, st.Generation)
		stored.replaying = true
		stored.replayUpTo = b.LastPos
		outcome = stored.numbers.resume(b, &cs)
	})
	switch {
	case outcome == fsm.ResumeBadSeq:
		return nil, badSeq()
	case outcome == fsm.ResumeLost, !stored.numbers.rewind(c):
		return nil, invalidSession()
	}
	return sess, nil
}

func badSeq() *ending {
	return closing(discord.CloseInvalidSeq, "invalid sequence number for this session")
}
