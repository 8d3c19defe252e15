package bots

import (
	"context"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
	"github.com/botnode/botnode/replica"
	"github.com/botnode/botnode/trust"
)

// A sealed token is a bot's token that the cluster stores in its replicated state, encrypted under the cluster's
// secret.

// LacksToken names a bot for which this node has no token, or "". A removed bot needs none.
func (a *Bots) LacksToken() string {
	for _, b := range a.all {
		if b.lacksToken() {
			return b.Name
		}
	}
	return ""
}

func (b *Bot) lacksToken() bool { return b.TokenNow() == "" && !b.removed() }

// FollowTokens logs and applies changes of the sealed tokens. After a rotation of the cluster's secret it has them
// sealed again under the new secret.
func (a *Bots) FollowTokens(ctx context.Context) {
	if !a.o.Keys.Enabled() {
		return // nothing is sealed, and nothing could be opened
	}
	seen := make(map[string]tokenSeen)
	for ctx.Err() == nil {
		var epoch uint64
		a.o.State.View(func(s *fsm.State) { epoch = s.Trust().Epoch })
		failed := false
		for _, b := range a.all {
			if !a.noteToken(b, seen) {
				failed = true
			}
		}
		// This is tried in every round, since an earlier leader may have died before it had resealed the tokens.
		if !a.resealTokens(ctx, epoch) {
			failed = true
		}
		if !failed {
			a.waitTokens(ctx, seen, epoch)
		} else if pause.For(ctx, time.Second) != nil {
			return
		}
	}
}

// tokenSeen is what this node has logged about a bot's token.
type tokenSeen struct {
	rev    uint64
	logged bool // logged that the token is missing or can't be opened
}

// waitTokens waits until a token or the secret's epoch changes. It also times out, because the leader
// may have changed.
func (a *Bots) waitTokens(ctx context.Context, seen map[string]tokenSeen, epoch uint64) {
	most := 10 * time.Second
	if !a.o.State.CaughtUp() {
		most = time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	_ = a.o.State.AwaitTopology(ctx, func(s *fsm.State) bool { // on timeout, the caller checks again
		other := s.Trust().Epoch != epoch
		for _, b := range a.all {
			other = other || s.BotToken(b.Name).Rev != seen[b.Name].rev
		}
		return other
	})
}

// noteToken logs a change of a bot's token and notifies the node. It returns false if it must be
// retried.
func (a *Bots) noteToken(b *Bot, seen map[string]tokenSeen) bool {
	was := seen[b.Name]
	text, of, err := b.sealedNow()
	log := a.o.Log.With(zap.String("bot", b.Name))
	switch {
	case err != nil:
		if !was.logged {
			log.Warn("can't decrypt the stored bot token yet; retrying",
				zap.String("code", "bot_token_sealed"), zap.Error(err))
		}
		seen[b.Name] = tokenSeen{was.rev, true}
		return false
	case of.Rev == was.rev:
		if b.lacksToken() && !was.logged {
			if !a.o.State.Member() || !a.o.State.CaughtUp() {
				return false // the cluster may have a token that this node hasn't seen yet
			}
			log.Log(a.missingTokenLevel(b.Name), "this node has no token for the bot and serves none of its shards: "+
				"run `botnode bot-token set`, set BOTNODE_TOKEN or DISCORD_TOKEN, or pass --token-file",
				zap.String("code", "no_bot_token"))
			seen[b.Name] = tokenSeen{was.rev, true}
		}
		return true
	case text == "":
		log.Info("the bot token stored in the cluster was deleted")
	default:
		log.Info("using the bot token stored in the cluster",
			zap.Uint64("revision", of.Rev), zap.Uint64("epoch", of.Epoch))
		if b.Token != "" && b.Token != text {
			log.Warn("this node's bot token is ignored because the cluster stores a different one; "+
				"remove the token from this node's settings",
				zap.String("code", "bot_token_differs"))
		}
	}
	seen[b.Name] = tokenSeen{rev: of.Rev}
	a.o.Node.TokenReplaced(b.Name)
	return true
}

// missingTokenLevel is the level at which a missing token is logged. For a bot that has never had shards, setting the
// token is just the next step of the installation.
func (a *Bots) missingTokenLevel(bot string) zapcore.Level {
	level := zap.InfoLevel
	a.o.State.View(func(s *fsm.State) {
		if b := s.Bot(bot); b != nil && b.Layout > 0 {
			level = zap.WarnLevel
		}
	})
	return level
}

// resealTokens reseals the tokens that aren't sealed under the secret in use, if this node leads. It
// returns false if it must be retried.
func (a *Bots) resealTokens(ctx context.Context, epoch uint64) bool {
	if a.o.Node.Leader().ID != a.o.Self.ID {
		return true
	}
	done := true
	var old []string
	a.o.State.View(func(s *fsm.State) {
		for _, bot := range s.BotTokens() {
			if t := s.BotToken(bot); len(t.Box) > 0 && t.Epoch != epoch {
				old = append(old, bot)
			}
		}
	})
	for _, bot := range old {
		if err := a.reseal(ctx, bot, epoch); err != nil {
			a.o.Log.Warn("can't re-encrypt the bot token with the new cluster secret yet; retrying",
				zap.String("bot", bot), zap.String("code", "bot_token_sealed"), zap.Error(err))
			done = false
		}
	}
	return done
}

// reseal has a bot's token stored under the secret of an epoch.
func (a *Bots) reseal(ctx context.Context, bot string, epoch uint64) error {
	var of fsm.BotToken
	a.o.State.View(func(s *fsm.State) { of = s.BotToken(bot) })
	secret, ok := a.o.Keys.Secret(epoch)
	if !ok {
		return trust.ErrNoKey
	}
	text, err := a.unsealToken(bot, of)
	if err != nil || text == "" {
		return err
	}
	box := secret.Seal(sealBotToken, bot, []byte(text))
	ctx, cancel := context.WithTimeout(ctx, replica.Timeout)
	defer cancel()
	// The command carries the token's revision, so it can't replace a token that was stored meanwhile.
	_, err = a.o.State.Propose(ctx, &fsm.SetBotToken{Bot: bot, Rev: of.Rev, Epoch: epoch, Box: box})
	return err
}

// configPollEvery is how often the bots' configurations are polled for changes.
const configPollEvery = 200 * time.Millisecond

// FollowConfigs applies the configured rate limits and API addresses to the REST clients, until ctx
// ends.
func (a *Bots) FollowConfigs(ctx context.Context) {
	done := make(map[string]uint64) // revision of the configuration, by bot
	pause.Every(ctx, configPollEvery, func(time.Time) {
		for _, b := range a.all {
			rev := uint64(0)
			_, _ = a.o.State.Bot(b.Name, func(have *fsm.Bot) { rev = have.ConfigRev }) // 0 until the bot exists
			if rev != done[b.Name] && b.reconfigure() == nil {
				done[b.Name] = rev
			}
		}
	})
}
