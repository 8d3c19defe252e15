package bots

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/jsonscan"
	"github.com/botnode/botnode/replica"
)

var _ admin.Accounts = (*Bots)(nil)

// AccountID implements admin.Accounts. It tries the cache (filled by the bot's first session), then the
// token (which usually begins with the id), then Discord.
func (a *Bots) AccountID(ctx context.Context, bot string) (discord.Snowflake, error) {
	if id := a.cachedID(bot); id != 0 {
		return discord.Snowflake(id), nil
	}
	if id, err := discord.ParseSnowflake(a.UserID(bot)); err == nil && id != 0 {
		return id, nil
	}
	b := a.named[bot]
	if b == nil {
		return 0, admin.WithHint(fmt.Errorf("%w: this node's program doesn't have bot %s, whose user isn't known yet", admin.ErrNotReady, bot),
			"ask a node that runs it, or wait until it is connected")
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Patience)
	defer cancel()
	var user struct {
		ID discord.Snowflake `json:"id"`
	}
	if err := b.get(ctx, "/users/@me", &user); err != nil || user.ID == 0 {
		return 0, admin.WithHint(fmt.Errorf("%w: the bot's user isn't known: it has had no session yet, and Discord doesn't say (%w)", admin.ErrNotReady, err),
			"a client key begins with the bot's id; `botnode status` says what keeps the bot from Discord")
	}
	return user.ID, nil
}

// cachedID returns the bot's user id from the cache, or 0 before its first session.
func (a *Bots) cachedID(bot string) uint64 {
	var self []byte
	a.o.State.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil {
			self = b.Cache().Self()
		}
	})
	return jsonscan.ID(jsonscan.Get(self, "id"))
}

// UserID returns the account id in this node's token of a bot, or "" if unknown. A token begins with
// that id in base64.
func (a *Bots) UserID(bot string) string {
	b := a.named[bot]
	if b == nil {
		return ""
	}
	return userOf(b.TokenNow())
}

// userOf returns the user id that a token begins with, or "".
func userOf(token string) string {
	first, _, _ := strings.Cut(token, ".")
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(first, "="))
	if err != nil {
		return ""
	}
	id, err := discord.ParseSnowflake(string(b))
	if err != nil {
		return ""
	}
	return id.String()
}
