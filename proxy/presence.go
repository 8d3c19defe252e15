package proxy

import (
	"bytes"
	"context"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// activitiesOf moves a presence's legacy field `game` (one activity, or null), which some libraries still
// send, into `activities`.
func activitiesOf(raw []byte) []byte {
	game := jsonscan.Get(raw, "game")
	if len(game) == 0 || game[0] != '{' || jsonscan.Get(raw, "activities") != nil {
		return raw
	}
	return jsonscan.Merge(nil, raw, slices.Concat([]byte(`{"activities":[`), game, []byte("]}")), nil)
}

// firstPresence is activitiesOf for the presence in an IDENTIFY, where a missing status means online.
func firstPresence(raw []byte) []byte {
	if status := jsonscan.Get(raw, "status"); status == nil || jsonscan.IsNull(status) {
		raw = jsonscan.Merge(nil, raw, []byte(`{"status":"online"}`), nil)
	}
	return activitiesOf(raw)
}

// presenceTries bounds the tries of setPresence when concurrent changes conflict.
const presenceTries = 20

// setPresence commits a client's presence. pair is the client's [shard, number of shards]. If the bot has the same
// number of shards, the presence is set for the bot's shard with that index, and otherwise for all its shards.
func (c *conn) setPresence(ctx context.Context, bot string, pair []int64, raw []byte) {
	raw, err := discord.CompletePresence(raw)
	if err != nil {
		return // a bad presence in IDENTIFY isn't worth ending the session
	}
	for range presenceTries {
		same := false
		res, err := c.proposeUnless(ctx, &same, func(st *fsm.State) fsm.Command {
			cmd := &fsm.Presence{Bot: bot, Shard: fsm.AllShards, Raw: raw}
			b := st.Bot(bot)
			if b == nil {
				return cmd
			}
			if len(pair) == 2 && pair[1] == int64(b.Layout) && b.Layout > 1 {
				cmd.Shard = uint32(pair[0])
			}
			cmd.Rev = b.PresenceRev()
			shown, _ := b.PresenceOf(cmd.Shard)
			same = bytes.Equal(shown, raw)
			return cmd
		})
		if same {
			return
		}
		if err != nil {
			c.log.Warn("failed to set a client's presence", zap.String("code", "proxy_not_sent"), zap.Error(err))
			return
		}
		if res.Code != fsm.Conflict {
			return
		}
	}
}

// proposeUnless calls build on the applied state. Unless build has then set *same, which means that the command would
// change nothing, it proposes the command that build returns.
func (c *conn) proposeUnless(ctx context.Context, same *bool, build func(*fsm.State) fsm.Command) (fsm.Result, error) {
	c.s.o.Backend.View(func(st *fsm.State) { build(st) })
	if *same {
		return fsm.Result{}, nil
	}
	return c.s.o.Backend.Apply(ctx, build)
}
