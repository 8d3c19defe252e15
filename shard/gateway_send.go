package shard

import (
	"context"
	"errors"
	"fmt"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/shard/protocol"
)

// ErrNoConnection means that a shard's owner has no connection to the gateway
// at the moment. It may have one soon.
var ErrNoConnection = errors.New("the shard is not connected to the gateway")

// SendGateway sends a payload on a shard's gateway connection, whichever node has it. It returns once the payload was
// handed to TCP. After an error the payload may still have been sent.
func (m *Manager) SendGateway(ctx context.Context, bot string, k fsm.ShardKey, op discord.Opcode, data []byte) error {
	k = m.shardForPayload(bot, k, data)
	v := m.view(fsm.ShardRef{Bot: bot, Shard: k})
	switch {
	case v.Epoch == 0:
		return protocol.ErrUnknownShard
	case v.Owner.None():
		return ErrNoConnection
	}
	_, err := m.send(ctx, v.Owner.ID, message{Kind: msgSendGateway, Bot: bot, Shard: k, Op: op, Data: data})
	return err
}

// shardForPayload returns the shard that a payload goes to. While a bot grows, the guild may be on a new shard already.
func (m *Manager) shardForPayload(bot string, k fsm.ShardKey, data []byte) fsm.ShardKey {
	guild := discord.Snowflake(jsonscan.ID(jsonscan.Get(data, "guild_id")))
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		if b := s.Bot(bot); b != nil && b.Next != 0 && guild != 0 {
			k = b.ShardOf(guild)
		}
	})
	return k
}

// handleSendGateway handles msgSendGateway on the shard's owner: it sends the payload on the shard's connection.
func (m *Manager) handleSendGateway(ctx context.Context, msg message) error {
	ref := fsm.ShardRef{Bot: msg.Bot, Shard: msg.Shard}
	v := m.view(ref)
	ol := m.findOwnerLoop(ref)
	if ol == nil || v.Owner != m.o.Self {
		return fmt.Errorf("%w: this node does not own the shard", ErrNoConnection)
	}
	c := ol.conn.Load()
	if c == nil {
		return ErrNoConnection
	}
	return c.Send(ctx, msg.Op, msg.Data)
}
