package controller

import (
	"context"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/proxy/clients"
	"github.com/botnode/botnode/trust"
)

// NewExecKey returns the key for an exec, which is one run of an operator's command. The key stands for the bot's
// token, as that of a copy does. It is valid only at this node, and until revoke is called.
func (h *Host) NewExecKey(ctx context.Context, bot string) (key string, revoke func()) {
	var user discord.Snowflake
	h.o.Backend.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			user = b.Cache().SelfID()
		}
	})
	if user == 0 { // the bot has had no session yet, as at the migration of a first deploy
		ctx, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		user = h.fetchUser(ctx, bot)
	}
	key, hash := trust.NewClientKey(user)
	exec := clients.Client{Bot: bot, Name: "exec", Rights: fsm.RightEvents | fsm.RightREST, Hash: hash, IsExec: true}
	h.o.Keys.Add(exec)
	h.locked(func() { h.execs[hash] = exec })
	return key, func() {
		h.o.Keys.Remove(hash)
		h.locked(func() { delete(h.execs, hash) })
	}
}
