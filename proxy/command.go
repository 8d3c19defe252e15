package proxy

import (
	"context"
	"encoding/json"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// command is slow work that a client's payload asks for, such as setting the presence. Commands run outside the
// connection's loop, one at a time, in the order of the payloads.
type command func(ctx context.Context)

// maxCommands bounds the queued commands. A client may not send more payloads than that in a minute.
const maxCommands = maxSends

// enqueue queues a command. At the first call it starts the goroutine that runs the connection's commands.
func (c *conn) enqueue(do command) {
	if c.cmds == nil {
		c.cmds = make(chan command, maxCommands)
		cmds := c.cmds
		c.wg.Go(func() {
			for {
				select {
				case do := <-cmds:
					c.runCommand(do)
				case <-c.loopDone:
					return
				}
			}
		})
	}
	select {
	case c.cmds <- do:
	default:
		c.end(c.refusePayload(discord.CloseRateLimited,
			"too many of this client's payloads are waiting to be sent to Discord"))
	}
}

// refusePayload returns the ending for a payload that can't be passed on. For a worker it logs the reason, and returns
// nil. A worker can't resume, so the end of its connection would restart it. It is safe for concurrent use.
func (c *conn) refusePayload(code discord.CloseCode, reason string) *ending {
	if !c.supervised.Load() {
		return closing(code, reason)
	}
	c.log.Warn("dropped a gateway payload of the worker", zap.String("code", "proxy_not_sent"),
		zap.String("reason", reason))
	return nil
}

// runCommand runs a command with a timeout. A panic ends only this connection.
func (c *conn) runCommand(do command) {
	timeout := actTimeout
	if c.supervised.Load() {
		timeout += sendWindow // a library, too, keeps a payload until the limit has room for it
	}
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	defer func() {
		if p := recover(); p != nil {
			c.log.Error("panic while handling a gateway client's command",
				zap.String("code", "proxy_panic"), zap.Any("panic", p))
			c.stop(dropped("internal error; reconnect"))
		}
	}()
	do(ctx)
}

// handleCommand carries out a payload that needs a session: a presence, a request for members, or a payload that goes
// on to Discord.
func (c *conn) handleCommand(f frame) {
	if len(f.d) == 0 || f.d[0] != '{' {
		c.end(c.refusePayload(discord.CloseDecodeError,
			"invalid payload: field \"d\" must be an object for this opcode"))
		return
	}
	bot := c.sess.client.Bot
	switch f.op {
	case discord.OpPresenceUpdate:
		presence, err := readPresence(f.d)
		if err != nil {
			c.end(c.refusePayload(discord.CloseDecodeError,
				"invalid presence: expected a status and a list of activities"))
			return
		}
		pair := []int64{int64(c.sess.shard), int64(c.sess.shards)}
		c.updatePresence(func(ctx context.Context) { c.setPresence(ctx, bot, pair, presence) })
	case discord.OpRequestGuildMembers:
		c.requestMembers(f.d)
	default:
		d, ok := reencode(f.op, f.d)
		if !ok {
			c.end(c.refusePayload(discord.CloseDecodeError,
				"invalid payload: a field in \"d\" is missing or has the wrong type"))
			return
		}
		f.d = d
		guilds := guildsOf(f.d)
		guilds = slices.DeleteFunc(guilds, func(g discord.Snowflake) bool { return g == 0 || !c.sess.owns(g) })
		if len(guilds) == 0 {
			return
		}
		if f.op == discord.OpVoiceStateUpdate && !c.mayUpdateVoice(guilds[0], d) {
			return
		}
		c.enqueue(func(ctx context.Context) { c.sendByGuild(ctx, bot, f, guilds) })
	}
}

// reencode rebuilds a client's payload from the fields that Discord documents
// (events/gateway-events.mdx, "Send Events"). A payload that Discord can't read would end the bot's
// connection, which all clients share.
func reencode(op discord.Opcode, d []byte) (out []byte, ok bool) {
	var fields any
	switch op {
	case discord.OpVoiceStateUpdate:
		fields = &struct {
			Guild   discord.Snowflake  `json:"guild_id"`
			Channel *discord.Snowflake `json:"channel_id"`
			Mute    bool               `json:"self_mute"`
			Deaf    bool               `json:"self_deaf"`
			Video   bool               `json:"self_video,omitempty"`
		}{}
	case discord.OpRequestSoundboardSounds:
		fields = &struct {
			Guilds []discord.Snowflake `json:"guild_ids"`
		}{}
	case discord.OpRequestChannelInfo:
		fields = new(channelInfo)
	default:
		return nil, false
	}
	if json.Unmarshal(d, fields) != nil {
		return nil, false
	}
	if info, ok := fields.(*channelInfo); ok && len(info.Fields) == 0 {
		return nil, false
	}
	out, err := json.Marshal(fields)
	return out, err == nil
}

// channelInfo is the d of Request Channel Info (op 43). Discord ends the connection if the request names no fields.
type channelInfo struct {
	Guild  discord.Snowflake `json:"guild_id"`
	Fields []string          `json:"fields"`
}

// guildsOf returns the guilds that a payload is about.
func guildsOf(d []byte) []discord.Snowflake {
	for _, name := range []string{"guild_ids", "guild_id"} {
		if ids := snowflakes(jsonscan.Get(d, name)); len(ids) > 0 {
			return ids
		}
	}
	return nil
}

// snowflakes reads an id or a list of ids, and skips invalid ones.
func snowflakes(val []byte) []discord.Snowflake {
	if len(val) == 0 || val[0] != '[' {
		if id := jsonscan.ID(val); id != 0 {
			return []discord.Snowflake{discord.Snowflake(id)}
		}
		return nil
	}
	var ids []discord.Snowflake
	_ = jsonscan.Elements(val, func(v []byte) bool {
		if id := jsonscan.ID(v); id != 0 {
			ids = append(ids, discord.Snowflake(id))
		}
		return true
	})
	return ids
}

// sendByGuild sends a payload to Discord, on the connection of each of the bot's shards that has one of the guilds. If
// the payload has a list of guilds, each shard gets only its own.
func (c *conn) sendByGuild(ctx context.Context, bot string, f frame, guilds []discord.Snowflake) {
	layout := c.layout(bot)
	parts := make(map[int][]discord.Snowflake)
	var order []int
	for _, g := range guilds {
		i := discord.ShardOf(g, layout)
		if len(parts[i]) == 0 {
			order = append(order, i)
		}
		parts[i] = append(parts[i], g)
	}
	for _, i := range order {
		d := f.d
		if jsonscan.Get(d, "guild_ids") != nil {
			ids, _ := json.Marshal(parts[i]) // ids always marshal
			d = jsonscan.Merge(nil, d, append(append([]byte(`{"guild_ids":`), ids...), '}'), nil)
		}
		c.sendOnShard(ctx, bot, i, f.op, d)
	}
}

// sendOnShard sends a payload on a shard's connection. If that fails the payload is lost, as when a direct
// connection to Discord breaks.
func (c *conn) sendOnShard(ctx context.Context, bot string, shard int, op discord.Opcode, d []byte) {
	if err := c.s.o.Backend.Speak(ctx, bot, shard, op, d); err != nil {
		c.log.Warn("failed to forward a client's payload to Discord", zap.String("code", "proxy_not_sent"),
			zap.Stringer("op", op), zap.Int("shard", shard), zap.Error(err))
	}
}

// layout returns the bot's own shard count.
func (c *conn) layout(bot string) (n int) {
	c.viewState(bot, func(_ *fsm.State, b *fsm.Bot) { n = int(b.Layout) })
	return n
}
