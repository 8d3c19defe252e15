package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

// readPresence returns a client's presence in the form that Discord documents. Discord takes more than that, and
// libraries rely on it: serenity sends an object as since, Discord.Net has null among the activities, and others have
// the legacy field game, or no status.
func readPresence(raw []byte) ([]byte, error) {
	var sent struct {
		Since      any
		Game       json.RawMessage
		Activities []json.RawMessage
		Status     string
		AFK        any
	}
	if err := json.Unmarshal(raw, &sent); err != nil {
		return nil, fmt.Errorf("invalid presence: %w", err)
	}
	if sent.Activities == nil {
		sent.Activities = []json.RawMessage{sent.Game}
	}
	lacksName := func(activity json.RawMessage) bool {
		return !bytes.HasPrefix(jsonscan.Get(activity, "name"), []byte(`"`))
	}
	isAFK, _ := sent.AFK.(bool)
	documented := map[string]any{
		"activities": slices.DeleteFunc(sent.Activities, lacksName),
		"status":     cmp.Or(sent.Status, "online"),
		"afk":        isAFK,
	}
	if since, isNumber := sent.Since.(float64); isNumber {
		documented["since"] = int64(since)
	}
	encoded, _ := json.Marshal(documented) // can't fail: all of it was decoded from JSON
	return discord.CompletePresence(encoded)
}

// presenceTries bounds the tries of setPresence when concurrent changes conflict.
const presenceTries = 20

// setPresence commits a client's presence. pair is the client's [shard, number of shards]. If the bot has the same
// number of shards, the presence is set for the bot's shard with that index, and otherwise for all its shards.
func (c *conn) setPresence(ctx context.Context, bot string, pair []int64, raw []byte) {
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
