package shard

import (
	"sync"
	"time"

	"github.com/botnode/botnode/discord/gateway"
	"github.com/botnode/botnode/fsm"
	"github.com/botnode/botnode/internal/base/pause"
)

// maxSpares bounds the idle connections that a node keeps open at Discord.
const maxSpares = 4

// spares are open connections to the gateways of shards that other nodes own. A take-over that finds one needn't wait
// for the TCP and TLS handshakes.
type spares struct {
	mu      sync.Mutex // guards byShard
	byShard map[fsm.ShardRef]*gateway.Spare
}

// of returns a shard's spare, or nil.
func (s *spares) of(ref fsm.ShardRef) *gateway.Spare {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byShard[ref]
}

// keepOnly gives each of the shards a spare, and closes the spares of all others.
func (s *spares) keepOnly(shards map[fsm.ShardRef]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for ref, spare := range s.byShard {
		if _, stays := shards[ref]; !stays {
			spare.Close()
			delete(s.byShard, ref)
		}
	}
	for ref := range shards {
		if s.byShard[ref] == nil {
			s.byShard[ref] = new(gateway.Spare)
		}
	}
}

// keepSpares is the loop that keeps the spare connections open.
func (m *Manager) keepSpares() {
	defer m.spares.keepOnly(nil)
	pause.Every(m.ctx, time.Second, func(time.Time) {
		urls := m.urlsForSpares()
		m.spares.keepOnly(urls)
		for ref, url := range urls {
			m.spares.of(ref).Refill(m.ctx, gateway.Options{URL: url, NetDial: m.bots[ref.Bot].Dial})
		}
	})
}

// urlsForSpares returns the addresses at which the first few shards of other nodes would be resumed.
func (m *Manager) urlsForSpares() map[fsm.ShardRef]string {
	if m.leaving.Load() {
		return nil
	}
	urls := make(map[fsm.ShardRef]string)
	m.o.Machine.View(func(_ uint64, s *fsm.State) {
		for _, name := range s.BotNames() {
			for sh := range s.Bot(name).EachShard() {
				isOfAnotherNode := !sh.Owner.None() && sh.Owner != m.o.Self
				if isOfAnotherNode && sh.SID != "" && m.bots[name] != nil && len(urls) < maxSpares {
					urls[fsm.ShardRef{Bot: name, Shard: sh.Key}] = sh.URL
				}
			}
		}
	})
	return urls
}
