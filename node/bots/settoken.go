package bots

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"go.uber.org/zap"

	"github.com/botnode/botnode/admin"
	"github.com/botnode/botnode/admin/api"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/input/configfile"
	"github.com/botnode/botnode/internal/operator/errs"
	"github.com/botnode/botnode/trust"
)

var _ admin.BotTokens = (*Bots)(nil)

// SetBotToken implements admin.BotTokens.
func (a *Bots) SetBotToken(ctx context.Context, bot, token string) error {
	if err := a.checkToken(bot, token); err != nil {
		return err
	}
	return a.changeToken(ctx, bot, func() (uint64, []byte, error) {
		secret, ok := a.o.Keys.Current()
		if !ok {
			return 0, nil, fmt.Errorf("%w: %w", errs.ErrNotReady, trust.ErrNoCertificate)
		}
		return secret.Epoch, secret.Seal(sealBotToken, bot, []byte(token)), nil
	})
}

// DropBotToken implements admin.BotTokens.
func (a *Bots) DropBotToken(ctx context.Context, bot string) error {
	return a.changeToken(ctx, bot, func() (uint64, []byte, error) { return 0, nil, nil })
}

func (a *Bots) changeToken(ctx context.Context, bot string, seal func() (epoch uint64, box []byte, err error)) error {
	if !a.o.Keys.Enabled() {
		return errs.WithHint(
			fmt.Errorf("%w: can't store the bot's token safely: this cluster has no TLS between its nodes",
				errs.ErrRefused),
			"give each node the token with BOTNODE_TOKEN or --token-file. "+
				"Or, if the cluster has only one node, restart it with --cluster-tls to enable TLS (docs/grow.md)")
	}
	if err := a.o.Keys.AwaitAuthority(ctx); err != nil {
		return err
	}
	dropped := false
	_, err := a.o.State.Change(ctx, func(s *fsm.State) (fsm.Command, error) { // retried if it races with a rotation
		epoch, box, err := seal()
		dropped = len(box) == 0
		return &fsm.SetBotToken{Bot: bot, Rev: s.BotToken(bot).Rev, Epoch: epoch, Box: box}, err
	})
	if err == nil {
		a.o.Log.Info("the bot token stored in the cluster was changed",
			zap.String("bot", bot), zap.Bool("dropped", dropped))
	}
	return err
}

// maxToken bounds a token's length; Discord's have about 70 bytes.
const maxToken = 512

// checkToken validates a token's form and account. Errors never contain the token.
func (a *Bots) checkToken(bot, token string) error {
	invalid := func(r rune) bool { return r > unicode.MaxASCII || unicode.IsSpace(r) || unicode.IsControl(r) }
	bad := func(why string) error { return fmt.Errorf("%w: the token %s", errs.ErrBadRequest, why) }
	switch {
	case token == "":
		return bad("is empty")
	case len(token) > maxToken:
		return bad("is too long")
	case strings.ContainsFunc(token, invalid):
		return bad("contains whitespace or another invalid character")
	}
	known := a.cachedID(bot)
	says := userOf(token)
	if known != 0 && says != "" && says != fmt.Sprint(known) {
		return errs.WithHint(fmt.Errorf("%w: the token belongs to another bot account", errs.ErrRefused),
			"check that you copied the right bot's token, or select another bot with --bot")
	}
	return nil
}

// IsOtherToken implements admin.TokenComparer.
func (a *Bots) IsOtherToken(bot, text string) bool {
	b := a.named[bot]
	if b == nil || !configfile.IsToken(text) {
		return false
	}
	inUse := b.TokenNow()
	return inUse != "" && text != inUse && userOf(text) == userOf(inUse)
}

// BotToken implements admin.BotTokens.
func (a *Bots) BotToken(bot string) api.BotToken {
	var of fsm.BotToken
	a.o.State.View(func(s *fsm.State) { of = s.BotToken(bot) })
	out := api.BotToken{Bot: bot, Sealed: len(of.Box) > 0, Revision: of.Rev, Epoch: of.Epoch, Uses: "none"}
	b := a.named[bot]
	if b == nil {
		return out
	}
	text, _, err := b.sealedNow()
	out.Differs = text != "" && b.Token != "" && b.Token != text
	switch {
	case err != nil && !errors.Is(err, trust.ErrNoKey):
		out.Uses = "damaged"
	case text != "":
		out.Uses = "sealed"
	case b.Token != "":
		out.Uses = "own"
	}
	return out
}
