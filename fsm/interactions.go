package fsm

import (
	"crypto/sha256"

	"github.com/botnode/botnode/discord"
	"github.com/botnode/botnode/internal/events/jsonscan"
)

const (
	// InteractionLife is how long an interaction's token is good for, in
	// milliseconds (interactions/receiving-and-responding.mdx, "Followup Messages").
	InteractionLife = 15 * 60 * 1000
	// MaxInteractions bounds the interactions of a bot that are remembered.
	MaxInteractions = 1 << 16
)

// Interaction records an interaction that the bot was sent. Anyone who knows its token may answer
// it.
type Interaction struct {
	ID          discord.Snowflake
	Application discord.Snowflake
	At          int64 // when it was read, Unix milliseconds by its reader's clock
}

// tokenHash is a prefix of a token's SHA-256. Tokens can't be guessed, so an unsalted hash reveals
// nothing, and neither does the timing of a lookup.
type tokenHash [16]byte

func hashToken(token string) (h tokenHash) {
	sum := sha256.Sum256([]byte(token))
	copy(h[:], sum[:])
	return h
}

// storedInteraction is an Interaction with its token's hash.
type storedInteraction struct {
	Interaction
	token tokenHash
}

type interactionTree = tree[uint64, storedInteraction]

// interactions remembers the interactions of a bot that has client keys. Clients answer without a
// key, perhaps at a node that has never seen them. Each interaction is kept while its token is
// valid, up to MaxInteractions.
type interactions struct {
	order   interactionTree // by arrival
	next    uint64          // next key of order
	byToken map[tokenHash]uint64
	digest  Digest
}

func newInteractions() interactions {
	return interactions{order: newTree[uint64, storedInteraction](), byToken: make(map[tokenHash]uint64)}
}

// noteInteraction remembers the interaction of an INTERACTION_CREATE. It forgets the interactions that are older by
// InteractionLife or more, and the oldest ones beyond MaxInteractions.
func (b *Bot) noteInteraction(d []byte, at int64) {
	token := jsonscan.String(jsonscan.Get(d, "token"))
	if len(b.clients.keys) == 0 || token == "" {
		return
	}
	in := &b.interactions
	for {
		_, oldest, ok := in.order.Min()
		if !ok {
			break
		}
		stillValid := oldest.At > at-InteractionLife
		if stillValid && in.order.Len() < MaxInteractions {
			break
		}
		in.forgetOldest()
	}
	in.put(storedInteraction{token: hashToken(token), Interaction: Interaction{
		ID:          discord.Snowflake(jsonscan.ID(jsonscan.Get(d, "id"))),
		Application: discord.Snowflake(jsonscan.ID(jsonscan.Get(d, "application_id"))),
		At:          at,
	}})
}

// put adds an interaction, unless its token is known.
func (in *interactions) put(n storedInteraction) {
	if _, known := in.byToken[n.token]; known {
		return
	}
	in.byToken[n.token] = in.next
	in.order.Load(in.next, n)
	in.next++
	in.digest.add(n.digest())
}

func (in *interactions) forgetOldest() {
	_, n, _ := in.order.PopMin()
	delete(in.byToken, n.token)
	in.digest.sub(n.digest())
}

func (n *storedInteraction) digest() Digest {
	w := writer{b: make([]byte, 0, 64)}
	w.byte('i')
	n.wire(writing(&w))
	return w.hash()
}

func (n *storedInteraction) wire(x codec) {
	n.token.wire(x)
	x.uint(&n.ID)
	x.uint(&n.Application)
	x.int(&n.At)
}

func (h *tokenHash) wire(x codec) { x.array(h[:], "interaction token hash has the wrong length") }

// loadInteraction restores an interaction from a snapshot.
func (s *State) loadInteraction(r *reader) error {
	b := s.bots[r.string()]
	if b == nil {
		r.fail("a saved interaction refers to an unknown bot")
		return r.err
	}
	var n storedInteraction
	n.wire(reading(r))
	b.interactions.put(n)
	return nil
}

// Interaction returns the interaction that has a token. It may be older than InteractionLife, since
// Apply has no clock.
func (in *interactions) Interaction(token string) (Interaction, bool) {
	pos, ok := in.byToken[hashToken(token)]
	if !ok {
		return Interaction{}, false
	}
	n, _ := in.order.Get(pos)
	return n.Interaction, true
}

// InteractionCount returns how many interactions are remembered.
func (in *interactions) InteractionCount() int { return in.order.Len() }
