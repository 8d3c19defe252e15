package bots

import (
	"fmt"
	"sync"
	"time"

	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/trust"
)

// sealBotToken is the purpose under which a bot's token is sealed (encrypted with the cluster's secret). The bot's name
// is sealed in as the context.
const sealBotToken = "bot token"

// sealedToken caches a bot's unsealed token.
type sealedToken struct {
	mu   sync.Mutex // guards what follows
	of   fsm.BotToken
	text string // "" if there is no sealed token, or it can't be opened
	err  error  // error of opening it
	// failingSince is when err began to be set.
	failingSince time.Time
}

// TokenNow returns the bot's token: the sealed one in the applied state, else the node's own, else "".
func (b *Bot) TokenNow() string {
	if text, _, _ := b.sealedNow(); text != "" {
		return text
	}
	return b.Token
}

// unsealGrace is how long a node that has just joined may take to get the secret that opens a sealed token.
const unsealGrace = 15 * time.Second

// Tokenless reports whether this node has no token for the bot, and isn't about to get one.
func (b *Bot) Tokenless() bool {
	if !b.lacksToken() {
		return false
	}
	t := &b.sealed
	t.mu.Lock()
	defer t.mu.Unlock()
	awaitsSecret := t.err != nil && time.Since(t.failingSince) < unsealGrace
	return !awaitsSecret
}

// sealedNow opens the bot's sealed token, once per revision.
func (b *Bot) sealedNow() (text string, of fsm.BotToken, err error) {
	if !b.bots.o.Keys.Enabled() {
		return "", of, nil
	}
	b.bots.o.State.View(func(s *fsm.State) { of = s.BotToken(b.Name) })
	t := &b.sealed
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of.Rev != of.Rev || t.err != nil {
		if t.err == nil {
			t.failingSince = time.Now()
		}
		t.of = of
		t.text, t.err = b.bots.unsealToken(b.Name, of)
	}
	return t.text, of, t.err
}

// Tokens returns the tokens that this node has.
func (a *Bots) Tokens() (out []string) {
	for _, b := range a.all {
		if token := b.TokenNow(); token != "" {
			out = append(out, token)
		}
	}
	return out
}

// unsealToken opens a sealed token; "" for none.
func (a *Bots) unsealToken(bot string, of fsm.BotToken) (string, error) {
	if len(of.Box) == 0 {
		return "", nil
	}
	secret, ok := a.o.Keys.Secret(of.Epoch)
	if !ok {
		return "", fmt.Errorf("can't load version %d of the cluster secret: %w", of.Epoch, trust.ErrNoKey)
	}
	plain, err := secret.Unseal(sealBotToken, bot, of.Box)
	return string(plain), err
}
