package fsm

import "github.com/botnode/botnode/cache"

// decodedCaches are the caches of a state whose snapshot is about to be restored.
type decodedCaches struct {
	digest Digest                  // of the whole state
	byBot  map[string]*cache.Cache // by the bot's name
}

// OfferCaches lets the next Restore take the caches of s instead of decoding them again, if it reads a snapshot of s.
// The caller must not use s afterwards. It calls withdraw once no such Restore is to be expected, to free the memory.
func (m *Machine) OfferCaches(s *State) (withdraw func()) {
	offer := &decodedCaches{digest: s.Digest(), byBot: make(map[string]*cache.Cache)}
	for name, b := range s.bots {
		offer.byBot[name] = b.cache
	}
	m.offered.Store(offer)
	return func() { m.offered.CompareAndSwap(offer, nil) }
}

// of returns a bot's cache in the state with a digest, or nil. d may be nil.
func (d *decodedCaches) of(state Digest, bot string) *cache.Cache {
	if d == nil || d.digest != state {
		return nil
	}
	return d.byBot[bot]
}
