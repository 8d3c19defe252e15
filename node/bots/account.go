package bots

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/events/jsonscan"
	"github.com/botnode/botnode/internal/operator/errs"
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
		return 0, errs.WithHint(
			fmt.Errorf("%w: the user id of bot %s is not known yet, and this node does not run the bot",
				errs.ErrNotReady, bot),
			"send the request to a node that runs the bot, or wait until the bot has connected")
	}
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	var user struct {
		ID discord.Snowflake `json:"id"`
	}
	if err := b.get(ctx, "/users/@me", &user); err != nil || user.ID == 0 {
		return 0, errs.WithHint(
			fmt.Errorf("%w: the bot's user id is unknown: it has never connected, and asking Discord failed (%w)",
				errs.ErrNotReady, err),
			"creating a client key requires the bot's user id; `botnode status` shows why the bot can't connect")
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
