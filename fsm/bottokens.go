package fsm

import (
	"maps"
	"slices"
)

// BotToken is a bot's Discord token, sealed (encrypted) with the cluster's secret. That secret isn't in the state, but
// on the nodes' own disks.
type BotToken struct {
	// Rev counts the changes of the bot's token.
	Rev   uint64
	Epoch uint64 // epoch of the cluster secret that seals it
	Box   []byte // empty once the token was dropped
}

// The limits of sealed bot tokens.
const (
	MaxTokenBox = 4096 // bytes
	// MaxBotName bounds the names of bots.
	MaxBotName = 256
	maxTokens  = 1000
)

// BotToken returns a bot's sealed token. The bot itself need not be known yet: it
// may wait for its token. The box is never changed in place.
func (s *State) BotToken(bot string) BotToken { return s.botTokens.byBot[bot] }

// BotTokens returns the names of the bots that have, or had, a sealed token, sorted.
func (s *State) BotTokens() []string { return sortedNames(s.botTokens.byBot) }

// botTokens are the sealed tokens by bot. A dropped token keeps its revision, so that a late repeat
// doesn't bring it back.
type botTokens struct {
	byBot map[string]BotToken
}

func (t *botTokens) wire(x codec) {
	for bot, k := range x.entries(&t.byBot, 4) {
		x.string(bot)
		x.uint(&k.Rev)
		x.uint(&k.Epoch)
		x.bytesOrNil(&k.Box)
		if x.isReading() {
			k.Box = slices.Clone(k.Box)
		}
	}
}

func (t *botTokens) clone() botTokens { return botTokens{maps.Clone(t.byBot)} }

// SetBotToken sets a bot's sealed token: a new token, or the same token sealed again. An empty Box drops the token. A
// removed bot may get a token too, so that it has one when it is added again.
//
// Guard: Rev is the token's revision, and Epoch is the epoch of the cluster's secret that is in use (Trust.Epoch).
// Every member holds that secret, or is about to get it.
type SetBotToken struct {
	Bot   string
	Rev   uint64
	Epoch uint64
	Box   []byte
}

func (c *SetBotToken) wire(x codec) {
	x.string(&c.Bot)
	x.uint(&c.Rev)
	x.uint(&c.Epoch)
	x.bytes(&c.Box)
}

func (c *SetBotToken) apply(s *State) Result {
	had, known := s.botTokens.byBot[c.Bot]
	switch {
	case s.trust.Epoch == 0:
		return noTLS
	case c.Bot == "" || len(c.Bot) > MaxBotName:
		return refused("bot name must be 1 to 256 bytes long")
	case len(c.Box) > MaxTokenBox:
		return refused("bot token is too large")
	case had.Rev == c.Rev+1 && had.Epoch == c.Epoch && string(had.Box) == string(c.Box):
		return Result{Code: Old, Version: had.Rev}
	case had.Rev != c.Rev:
		return Result{Code: Conflict, Version: had.Rev, Msg: "the bot's token was modified concurrently; try again"}
	case len(c.Box) > 0 && c.Epoch != s.trust.Epoch:
		return Result{
			Code: Conflict, Version: had.Rev, Msg: "the cluster's encryption keys were rotated during the request; " +
				"try again",
		}
	case !known && len(s.botTokens.byBot) >= maxTokens:
		return refused("limit of 1000 stored bot tokens reached")
	}
	s.botTokens.byBot[c.Bot] = BotToken{Rev: c.Rev + 1, Epoch: c.Epoch, Box: append([]byte(nil), c.Box...)}
	return Result{Version: c.Rev + 1}
}
